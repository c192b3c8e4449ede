using System.CommandLine;
using System.Globalization;
using System.Text;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary><c>elect NAME VALUE [--ttl DURATION] [--wait DURATION] [-- PROGRAM ARGS...]</c> and
/// <c>elect NAME --observe</c></summary>
internal static class ElectCommand
{
    public static Command Create(CommandContext context)
    {
        LockRunner runner = null!;
        var name = Arguments.NeverEmpty(new Argument<string?>("NAME")
        {
            Description = "The name of the election. Do not use the same name for a lock.",
            Arity = ArgumentArity.ExactlyOne,
        });
        var value = new Argument<string?>("VALUE")
        {
            Description = "The value that observers see while this candidate is the leader, such as its address.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var observe = Arguments.Flag("--observe",
            "Do not campaign. Print the fencing token and value of each new leader until interrupted.");
        var command = context.NewCommand(
            "elect", "Campaign in a leader election, or observe one", parsed =>
            {
                var election = ProgramArguments.Before(parsed, name)
                    ?? throw new UsageException("elect: expected NAME before --");
                var told = ProgramArguments.Before(parsed, value);
                if (told is null != parsed.GetValue(observe))
                    throw new UsageException("elect: specify exactly one of VALUE and --observe");
                if (told is null)
                {
                    return runner.HasProgram(parsed)
                        ? throw new UsageException("elect: --observe cannot be used with a program")
                        : (client, _) => StreamRunner.RunAsync(
                            interrupt => ObserveAsync(context.Terminal, parsed, client, election, interrupt));
                }

                return runner.Read(
                    parsed, $"the leadership of {Printable.Line(election)}", async (client, options, cancellation) =>
                    {
                        var held = await client.CampaignAsync(election, told, options, cancellation);
                        return new Held(held.Token, held.Key, held, () => held.IsOverdue, held.Lost);
                    });
            });
        command.With(name, value, observe, JsonOutput.NewOption());
        runner = new LockRunner(context, command);
        return command;
    }

    private static async Task ObserveAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, string election, CancellationToken interrupt)
    {
        // Without a quorum, this fails after --timeout. The observation itself would wait.
        await client.RangeAsync(
            new() { Range = KeyRange.Prefix($"{election}/"), KeysOnly = true, Limit = 1 },
            cancellationToken: interrupt);
        await foreach (var leader in client.ObserveAsync(election, interrupt))
        {
            if (JsonOutput.IsRequested(parsed))
            {
                JsonOutput.Write(terminal, json =>
                {
                    json.WriteNumber("token", leader.CreateRevision);
                    json.WriteBytes("key", leader.Key.Bytes, ByteForm.Text);
                    json.WriteBytes("value", leader.Value, ByteForm.Text);
                });
                continue;
            }

            var token = leader.CreateRevision.ToString(CultureInfo.InvariantCulture);
            byte[] line =
            [
                .. Encoding.ASCII.GetBytes(token), (byte)' ',
                .. ByteForm.Text.PrintInLine(leader.Value.Span), (byte)'\n',
            ];
            await terminal.Output.WriteAsync(line, CancellationToken.None);
            await terminal.Output.FlushAsync(CancellationToken.None);
        }
    }
}
