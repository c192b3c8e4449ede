using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using RecoverKV.Client.Extensions;
using RecoverKV.Server.Testing;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>An application gets the same settings from <c>apply</c> as from Microsoft's JSON provider.</summary>
public sealed class AppliedSettingsSpec
{
    private static readonly string[] Names =
    [
        "a", "A", "b", "key", "value", "0", "1", "a:b", "a/b", "/", "https://x/", "", " ", "é", "\\", "\"", "\n",
        "😀",
    ];

    private static readonly string[] Scalars =
        ["null", "true", "false", "0", "-1.10", "1E+3", "1234567890123456789012", "\"\"", "\"\\u00ff\"", "\"\\ufffd\""];

    private static readonly string[] Gaps = ["", "", " ", "\r\n", "/* c */", "// c\n"];

    [Fact]
    public async Task Random_files_give_the_settings_of_AddJsonFile_at_the_start_and_after_a_reload()
    {
        using var folder = new TemporaryFolder();
        await using var cluster = await RecoverKvTestCluster.StartAsync();
        using var running = Load(builder => builder.AddRecoverKv(cluster.ConnectionString, prefix: "app"));
        var accepted = 0;
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var json = Container(random, depth: 0, isObject: true);
            // Under another name, a flat object with slashes, or with a key and a value, is read as `load` reads it.
            var isPlain = !json.Replace("/*", "").Replace("*/", "").Replace("// ", "").Contains('/')
                && !json.Contains("\"key\"");
            var file = folder.File(isPlain ? "settings.json" : "appsettings.json");
            await File.WriteAllTextAsync(file, json, new UTF8Encoding(encoderShouldEmitUTF8Identifier: seed % 3 == 0));

            var run = await CommandRun.OfAsync(
                ["apply", file, "--prefix", "app", "--prune", "--force", "-c", cluster.Endpoints]);

            if (Expected(file) is not { } expected)
            {
                Assert.True(run.Code == 2, json);
                continue;
            }

            // Microsoft's provider lets an empty container replace an earlier value, and has a setting without a name.
            if (run.Error.Contains("is already set") || run.Error.Contains("the key is empty")) continue;
            Assert.True(run.Code == 0, $"{json}\n{run.Error}");
            await Poll.UntilAsync(() => Settings(running).SequenceEqual(expected));
            if (++accepted % 10 != 0) continue;
            using var started = Load(builder => builder.AddRecoverKv(cluster.ConnectionString, prefix: "app"));
            Assert.Equal(expected, Settings(started));
        }

        Assert.InRange(accepted, 200, 290);
    }

    [Fact]
    public async Task The_settings_of_the_sample_apply()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync();
        var file = Path.Combine(Repository.Root, "docs", "samples", "Fleet", "settings.json");

        await CommandRun.OfAsync(["apply", file, "--prefix", "fleet/settings", "--prune", "-c", cluster.Endpoints]);

        Assert.Equal("True", (await cluster.Client.GetAsync("fleet/settings/FeatureManagement/Signature")).Text);
    }

    private static ConfigurationRoot Load(Func<IConfigurationBuilder, IConfigurationBuilder> add) =>
        (ConfigurationRoot)add(new ConfigurationBuilder()).Build();

    private static string[]? Expected(string file)
    {
        try
        {
            using var configuration = Load(builder => builder.AddJsonFile(file));
            return Settings(configuration);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    // Unlike AsEnumerable, a provider tells a null from a missing setting.
    private static string[] Settings(ConfigurationRoot root) =>
    [
        .. root.AsEnumerable().Select(each => $"{each.Key.ToUpperInvariant()} "
            + (root.Providers.Single().TryGet(each.Key, out var value) ? JsonSerializer.Serialize(value) : "-"))
            .Order(StringComparer.Ordinal),
    ];

    private static string Container(Random random, int depth, bool isObject)
    {
        var items = Enumerable.Range(0, random.Next(depth == 0 ? 6 : 4))
            .Select(_ => $"{Gap()}{(isObject ? $"{Name()}:" : "")}{Gap()}{Value()}{Gap()}").ToList();
        var text = string.Join(',', items) + (items.Count > 0 && random.Next(4) == 0 ? "," : "");
        return isObject ? $"{Gap()}{{{text}}}{Gap()}" : $"[{text}]";

        string Gap() => Gaps[random.Next(Gaps.Length)];

        string Name() => JsonSerializer.Serialize(Names[random.Next(Names.Length)]);

        string Value() => random.Next(depth < 4 ? 6 : 3) switch
        {
            0 => Name(),
            1 or 2 => Scalars[random.Next(Scalars.Length)],
            var kind => Container(random, depth + 1, isObject: kind > 3),
        };
    }
}
