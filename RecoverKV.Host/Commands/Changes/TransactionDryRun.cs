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
        var result = await client.TransactAsync(
            new Transaction(transaction.Conditions, Counts(transaction.Then), Counts(transaction.Else)), cancellation);
        if (result.IsOmitted) throw new CommandFailedException("the response was lost; repeat the dry run");
        var taken = result.Succeeded ? transaction.Then : transaction.Else;
        var puts = taken.OfType<TransactionOperation.Put>().ToList();
        new ChangeSummary("txn", client.Space, null)
        {
            Details =
            [
                ("result", result.Succeeded ? "SUCCESS" : "FAILURE"),
                .. puts.Select(put => ("puts", KeyText.Of(put.Key))),
                .. taken.OfType<TransactionOperation.Delete>().Zip(result.Outcomes, (delete, found) =>
                    ("removes", $"{KeyText.Of(delete.Range)}: {found.Count} found")),
            ],
            WriteDetails = json =>
            {
                json.WriteBoolean("succeeded", result.Succeeded);
                json.WriteNumber("puts", puts.Count);
                json.WriteObjects("deletes", result.Outcomes, found => json.WriteNumber("count", found.Count));
            },
        }.Announce(terminal, parsed);
        return result.Succeeded ? ExitCode.Done : ExitCode.Negative;
    }

    private static TransactionOperation[] Counts(IEnumerable<TransactionOperation> branch) =>
    [
        .. branch.OfType<TransactionOperation.Delete>()
            .Select(delete => Operation.Read(new() { Range = delete.Range, CountOnly = true })),
    ];
}
