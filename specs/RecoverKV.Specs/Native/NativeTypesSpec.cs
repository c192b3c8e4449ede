using Akka.Actor;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Chaos;
using RecoverKV.Client.Akka.Store;
using RecoverKV.Server;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Native;

/// <summary>The types that the native program finds by name, and what it does about those that it lacks.</summary>
[Collection(nameof(BothPrograms))]
[Trait(Tier.Name, Tier.Slow)]
public sealed class NativeTypesSpec(BothPrograms both)
{
    [NativeFact]
    public async Task It_has_every_type_that_the_settings_of_its_actor_systems_name()
    {
        foreach (var system in SelfTestNode.Systems)
        {
            var names = await both.Managed.ListAsync(system, "types");
            Assert.Contains(names, name => name.StartsWith("RecoverKV.", StringComparison.Ordinal));
            foreach (var name in names) await both.AskAsync("type", name);
        }
    }

    [NativeFact]
    public async Task Each_actor_and_extension_has_its_constructor_and_its_interfaces()
    {
        var types = new[] { typeof(RecoverKvNode), typeof(RecoverKvServer) }.SelectMany(t => t.Assembly.GetTypes())
            .Where(type => type.IsSubclassOf(typeof(ActorBase)) || type.IsAssignableTo(typeof(IExtensionId)));

        foreach (var type in types.Concat([typeof(StoreActor), typeof(WatchActor)]))
            Assert.NotEqual("missing", await both.AskAsync("type", type.AssemblyQualifiedName!));
    }

    [NativeTheory]
    [InlineData("akka.loggers", "[\"Akka.Logger.Serilog.SerilogLogger, Akka.Logger.Serilog\"]")]
    [InlineData("akka.extensions", "[\"My.Extension, My.Plugin, Version=1.0.0.0\"]")]
    [InlineData("akka.extensions", "[My.Extension]")]
    [InlineData("akka.discovery.consul.class", "Consul,Plugin")]
    [InlineData("akka.actor.serialization-bindings", "{ \"My.Message, My\" = json }")]
    [InlineData(
        "akka.persistence.journal.sql.class", "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql")]
    public async Task A_setting_that_names_another_type_stops_the_start(string key, string value)
    {
        using var folder = new TemporaryFolder();
        await using var node = new StartedProgram(
            folder.Path,
            [
                "node", "--name", "a", "--address", $"127.0.0.1:{Ports.Next()}", "--join", $"127.0.0.1:{Ports.Next()}",
                "--set", "recoverkv.secret=0123456789abcdef0123", "--set", $"{key}={value}",
            ]);

        Assert.Matches($"{key}: the native program does not contain .* Use the managed", await node.ErrorAsync());
        Assert.Equal(2, await node.ExitCodeAsync());
        Assert.False(Directory.Exists(folder.File("data")));
    }

    [NativeTheory]
    [InlineData("json")]
    [InlineData("emit")]
    [InlineData("System.Net.Mail.MailMessage, System.Net.Mail")]
    [InlineData("System.Globalization.KoreanLunisolarCalendar, System.Private.CoreLib")]
    [InlineData("System.Diagnostics.Stopwatch, System.Private.CoreLib")]
    [InlineData("System.Collections.Generic.Dictionary`2[System.Decimal,System.Char]")]
    public async Task A_caught_exception_for_missing_code_is_reported(string lacking)
    {
        using var reports = new TemporaryFolder();
        await using var node = new SelfTestNode(TestedProgram.Command) { Reports = reports.Path };
        await node.StartAsync();
        Assert.Empty(Directory.GetFiles(reports.Path));

        Assert.StartsWith("made", await both.Managed.AskAsync("lack", lacking));
        Assert.StartsWith("caught", await node.AskAsync("lack", lacking));

        Assert.Contains(
            Directory.GetFiles(reports.Path, "*.txt").Select(File.ReadAllText),
            report => report.Contains("at RecoverKV.Host.Native.MissingCode.Provoke(", StringComparison.Ordinal));
    }

    [NativeFact]
    public async Task Akkas_own_types_and_other_text_with_a_comma_are_accepted()
    {
        await using var node = new SelfTestNode(TestedProgram.Command);

        await node.StartAsync(SelfTestNode.Members(node) + """
            }
            akka { loggers = [Akka.Event.DefaultLogger], cluster.roles = ["a,b"]
            """);

        await using var client = await node.ConnectAsync();
        Assert.Equal(1, await client.IncrementAsync("count"));
    }

    [NativeFact]
    public async Task A_program_without_its_SQLite_library_names_it()
    {
        using var folder = new TemporaryFolder();
        File.Copy(TestedProgram.Native!, folder.File("recoverkv"));
        File.Copy($"{Repository.Root}/specs/RecoverKV.Specs/Release/0.4.0/backup.rkv", folder.File("backup"));

        var (_, _, error) = await Commands.TryAsync(
            "env", "-u", ErrorReports.DirectoryVariable, folder.File("recoverkv"), "verify", folder.File("backup"));

        Assert.Contains("e_sqlite3", error);
    }

    [NativeFact]
    public async Task The_memory_limit_becomes_the_limit_of_the_heap()
    {
        var settings = NodeSettings.Load(NodeSettings.Parse(
            """recoverkv { node = a, members = ["a@127.0.0.1:1"], data = d, memory-limit = 1GiB }"""));

        Assert.Equal($"{settings.Memory.Heap}", await both.AskAsync("heap-limit"));
    }
}
