using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Options;
using RecoverKV.Host.Shell;
using RecoverKV.Host.Transactions;

namespace RecoverKV.Host.Commands;

/// <summary><c>txn [--dry-run] [--hex|--base64]</c></summary>
internal static class TxnCommand
{
    public static Command Create(CommandContext context)
    {
        ByteFormOptions bytes = null!;
        var command = context.NewCommand(
            "txn", "Run a transaction read from standard input",
            async (parsed, client, cancellation) =>
            {
                var form = bytes.Read(parsed);
                var terminal = context.Terminal;
                using var lines = new InputLines(terminal.Input);
                var reader = new TransactionReader(
                    lines, form, terminal.InputIsTerminal ? t => terminal.Error.WriteLine(Printable.Line(t)) : null,
                    terminal.Error.WriteLine);
                var transaction = await reader.ReadAsync(cancellation);
                await LeaseIds.RefuseAmbiguousAsync(reader.Leases, client, cancellation);
                if (ChangeSummary.IsDryRun(parsed))
                    return await TransactionDryRun.RunAsync(terminal, parsed, client, transaction, cancellation);
                var result = await client.TransactAsync(transaction, cancellation).OrHistoryAsync();
                var requests = result.Succeeded ? transaction.Then : transaction.Else;
                if (JsonOutput.IsRequested(parsed)) WriteJson(terminal, requests, result, form);
                else Write(terminal, requests, result, form);
                await UndoHint.PrintAsync(context, parsed, client, EditOf(requests, result));
                return result.Succeeded ? ExitCode.Done : ExitCode.Negative;
            });
        bytes = new ByteFormOptions(command, "keys and values, in both input and output");
        return command.With(ChangeSummary.NewOption(), JsonOutput.NewOption());
    }

    // If the transaction changed nothing, its revision is that of another write.
    private static KeyEdit EditOf(IEnumerable<TransactionOperation> requests, TransactionResult result)
    {
        var (edit, hasChanged) = (default(KeyEdit), false);
        foreach (var (index, request) in requests.Index())
        {
            if (request is TransactionOperation.Put put) (edit, hasChanged) = (edit.Including(put.Key), true);
            if (request is TransactionOperation.Delete delete && (result.IsOmitted || result.Outcomes[index].Count > 0))
                (edit, hasChanged) = (edit.Including(delete.Range), hasChanged || !result.IsOmitted);
        }

        return hasChanged ? edit.At(result.Revision) : edit with { IsUncertain = edit.Key is not null };
    }

    private static void WriteJson(
        Terminal terminal, IEnumerable<TransactionOperation> requests, TransactionResult result, ByteForm form) =>
        JsonOutput.Write(terminal, json =>
        {
            json.WriteBoolean("succeeded", result.Succeeded);
            json.WritePosition(result.Uid, result.Revision);
            if (result.IsOmitted) json.WriteBoolean("omitted", true);
            json.WriteObjects("responses", requests.Zip(result.Outcomes), response =>
            {
                var (request, outcome) = response;
                var query = (request as TransactionOperation.Read)?.Query;
                var isPut = request is TransactionOperation.Put;
                json.WriteString("request", isPut ? "put" : query is null ? "delete" : "get");
                if (!isPut) json.WriteNumber("count", outcome.Count);
                var withValues = query is not { KeysOnly: true };
                json.WriteObjects("items", outcome.Items, item => json.WriteItem(item, form, withValues));
                json.WriteBoolean("more", outcome.More);
            });
        });

    private static void Write(
        Terminal terminal, IEnumerable<TransactionOperation> requests, TransactionResult result, ByteForm form)
    {
        terminal.Out.WriteLine(result.Succeeded ? "SUCCESS" : "FAILURE");
        if (result.IsOmitted)
        {
            terminal.Error.WriteLine(
                "recoverkv: the transaction ran, but its results are unknown because the original response was lost");
            return;
        }

        foreach (var (request, outcome) in requests.Zip(result.Outcomes))
        {
            terminal.Out.WriteLine();
            var query = (request as TransactionOperation.Read)?.Query;
            if (request is TransactionOperation.Put) terminal.Out.WriteLine("OK");
            else if (query is null or { CountOnly: true }) terminal.Out.WriteLine($"{outcome.Count}");
            foreach (var item in outcome.Items)
            {
                VersionOutput.WriteLine(terminal, item.Key.Bytes.Span, form);
                if (query is not { KeysOnly: true }) VersionOutput.WriteLine(terminal, item.Value.Span, form);
            }

            var wanted = request is TransactionOperation.Put ? 1
                : query is { Limit: > 0 } ? Math.Min(query.Limit, outcome.Count) : outcome.Count;
            if (outcome.More && outcome.Items.Count < wanted)
                terminal.Error.WriteLine(
                    $"recoverkv: only {outcome.Items.Count} of {wanted} keys fit in the response");
        }
    }
}
