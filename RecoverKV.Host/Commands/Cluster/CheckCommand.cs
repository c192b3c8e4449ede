using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Host.Checks;
using RecoverKV.Server.Original;

namespace RecoverKV.Host.Commands;

/// <summary><c>check [--grpc ADDRESS] [--servers A,B] [--contact ...]</c></summary>
internal static class CheckCommand
{
    private const string DefaultGrpc = "localhost:50050";
    private const string DefaultServers = "localhost:50051,localhost:50052,localhost:50053";

    public static Command Create(Terminal terminal)
    {
        var grpc = new Option<string>("--grpc")
        {
            Description = "The address of the gRPC endpoint.",
            HelpName = "HOST:PORT",
            DefaultValueFactory = _ => DefaultGrpc,
        };
        var servers = new Option<string>("--servers")
        {
            Description = "The nodes, by the server names that the gRPC endpoint uses for them.",
            HelpName = "HOST:PORT,...",
            DefaultValueFactory = _ => DefaultServers,
        };
        var contact = Contacts.NewOption(
            "Use the native protocol with these nodes instead of gRPC. The nodes must run with recoverkv.chaos = on.");
        var timeout = Arguments.Seconds("--timeout", 60, "How long to wait for all members to serve.");
        var command = new Command(
            "check", "Run ten acceptance checks (kills and partitions nodes)")
        {
            grpc, servers, contact, timeout, JsonOutput.NewOption(),
        };
        var tls = new TlsArguments(command);
        var user = new UserArguments(command, terminal);
        command.Validators.Add(result =>
        {
            if ((result.GetResult(contact) ?? result.GetResult(Profile.Option)) is OptionResult { Implicit: false }
                && (result.GetResult(grpc) is { Implicit: false } || result.GetResult(servers) is { Implicit: false }))
                result.AddError("check: --contact cannot be used with --grpc or --servers, nor can --profile");
        });
        command.SetAction(async (parsed, _) =>
        {
            SpaceOption.Refuse(parsed, "check uses only the default space");
            var isNative = parsed.GetResult(contact) is { Implicit: false } || tls.NamesProfile(parsed);
            var login = isNative ? user.Read(parsed) : user.Refuse(parsed, "--contact");
            using var interrupt = new InterruptSource();
            var patience = TimeSpan.FromSeconds(parsed.GetValue(timeout));
            bool HasTls() => tls.Read(parsed, ofNodes: false) is not null;
            await using ICheckedStore store = isNative
                ? await NativeStore.OpenAsync(
                    Contacts.Given(parsed, contact, tls) ?? Contacts.Default.Split(','),
                    login.ApplyTo(new() { Tls = tls.Read(parsed) }), interrupt.Token)
                : await OpenAsync(
                    Contacts.Parse(parsed.GetRequiredValue(grpc), "--grpc", HasTls, GrpcOptions.DefaultPort)[0],
                    tls.Read(parsed, ofNodes: false),
                    Contacts.Parse(parsed.GetRequiredValue(servers), "--servers", HasTls, GrpcOptions.DefaultPort + 1),
                    patience, interrupt.Token);
            var number = 0;
            var results = await new CheckRun(store, patience, interrupt.Token).RunAsync(result =>
            {
                // The table comes at the end; who waits at a terminal sees how far it is.
                if (terminal.ErrorIsTerminal)
                    terminal.Error.WriteLine($"{++number}. {result.Name}: {Printable.Line(result.Seen)}");
            });
            if (JsonOutput.IsRequested(parsed)) WriteJson(terminal, results);
            else CheckTable.Write(terminal, results);
            return results.Any(r => r.Verdict == Verdict.Failed) ? ExitCode.Negative : ExitCode.Done;
        });
        return command;
    }

    private static void WriteJson(Terminal terminal, IReadOnlyList<CheckResult> results) =>
        JsonOutput.Write(terminal, json =>
        {
            json.WriteBoolean("succeeded", results.All(r => r.Verdict != Verdict.Failed));
            json.WriteObjects("checks", results, result =>
            {
                json.WriteString("name", result.Name);
                json.WriteString("result", JsonNamingPolicy.CamelCase.ConvertName(result.Verdict.ToString()));
                json.WriteString("details", result.Seen);
            });
        });

    private static async Task<GrpcStore> OpenAsync(
        string grpc, TlsOptions? tls, IReadOnlyList<string> servers, TimeSpan patience, CancellationToken interrupt)
    {
        try
        {
            return await GrpcStore.OpenAsync(grpc, tls, servers, patience, interrupt);
        }
        catch (RpcException e)
        {
            throw new CommandFailedException($"cannot reach a gRPC endpoint at {grpc}: {e.Status.Detail}");
        }
    }
}
