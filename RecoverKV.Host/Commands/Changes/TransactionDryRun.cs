using System.CommandLine;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>Evaluates the comparisons of a transaction, and counts the keys instead of deleting them.</summary>
internal static class TransactionDryRun
{
    public static async Task<int> RunAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, Transaction transaction,
        CancellationToken cancellation)
    {
        // The nodes check the permissions and limits of a branch that is not taken.
        foreach (var branch in new[] { transaction.Then, transaction.Else })
            await client.TransactAsync(new Transaction([], [], branch), cancellation);
        var result = await client.TransactAsync(new Transaction(transaction.Conditions, [], []), cancellation);
        if (result.IsOmitted) throw new CommandFailedException("the response was lost; repeat the dry run");
        var taken = result.Succeeded ? transaction.Then : transaction.Else;
        var puts = taken.OfType<TransactionOperation.Put>().ToList();
        var (edit, deletes) = (default(KeyEdit), new List<(KeyRange Range, long? Count)>());
        foreach (var delete in taken.OfType<TransactionOperation.Delete>())
        {
            var before = edit.Size.Keys;
            edit = await edit.PlanAsync(client, delete.Range, null, isLeased: false, cancellation);
            deletes.Add((delete.Range, edit.IsUnreadable ? null : edit.Size.Keys - before));
        }

        foreach (var put in puts)
        {
            var isLeased = put.Lease != 0 || put.TimeToLive > 0;
            edit = await edit.PlanAsync(client, KeyRange.Only(put.Key), put.Value.Length, isLeased, cancellation);
        }

        var summary = new ChangeSummary("txn", client.Space, null)
        {
            Details =
            [
                ("result", result.Succeeded ? "SUCCESS" : "FAILURE"),
                .. puts.Select(put => ("puts", KeyText.Of(put.Key))),
                .. deletes.Select(delete => ("removes",
                    $"{KeyText.Of(delete.Range)}: {(delete.Count is { } count ? $"{count} found" : "not counted")}")),
            ],
            WriteDetails = json =>
            {
                json.WriteBoolean("succeeded", result.Succeeded);
                json.WriteNumber("puts", puts.Count);
                json.WriteObjects("deletes", deletes, delete =>
                {
                    if (delete.Count is { } count) json.WriteNumber("count", count);
                    else json.WriteNull("count");
                });
            },
        };
        if (edit.Key is not null) summary = (await UndoVerdict.OfAsync(client, edit, cancellation)).AddTo(summary);
        summary.Announce(terminal, parsed);
        return result.Succeeded ? ExitCode.Done : ExitCode.Negative;
    }
}
