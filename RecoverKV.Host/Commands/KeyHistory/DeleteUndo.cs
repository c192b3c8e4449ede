using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands.KeyHistory;

/// <summary>Says in the summary of a delete whether a revert could take it back.</summary>
internal static class DeleteUndo
{
    public static async Task<ChangeSummary> AddAsync(
        ChangeSummary summary, ParseResult parsed, RecoverKvClient client, KeyRange range,
        CancellationToken cancellation)
    {
        UndoRoom room;
        try
        {
            room = (await client.History.WindowAsync(range, cancellation)).Room;
        }
        catch (NotDoneException e) when (e.IsUnsupported)
        {
            return Impossible("the nodes run a release without `revert`");
        }

        long keys = summary.Removed?.Keys ?? 0, keyBytes = 0, valueBytes = 0, leased = 0;
        // A real run does not wait for a scan of all values.
        if (ChangeSummary.IsDryRun(parsed))
        {
            await foreach (var item in client.ScanAsync(new ScanOptions { Range = range }, cancellation))
            {
                (keyBytes, valueBytes) = (keyBytes + item.Key.Length, valueBytes + item.Value.Length);
                if (item.Numbers.Lease != 0) leased++;
            }
        }

        var lost = $"`revert` would not bring back {HistoryText.Keys(leased)} with a lease or TTL";
        if (leased > 0 && leased >= keys) return Impossible(lost);
        if (leased > 0) summary = summary with { Warnings = [lost] };
        if (keyBytes + valueBytes + keys * UndoRoom.KeyOverhead >= room.Bytes)
            return Impossible("the key history has no space for this delete, so `revert` would need an archive");
        DateTimeOffset? until = room.KeepSeconds is > 0 and < int.MaxValue
            ? DateTimeOffset.UtcNow.AddSeconds(room.KeepSeconds)
            : null;
        return summary with
        {
            KeptUntil = until,
            Undo = $"with `revert`{(until is { } time ? $" until {ChangeSummary.Show(time)}" : "")}, while the key "
                + "history has space",
            WriteDetails = json => json.WriteBoolean("revertible", true),
        };

        ChangeSummary Impossible(string why) => summary with
        {
            Warnings = [why, .. summary.Warnings],
            WriteDetails = json => json.WriteBoolean("revertible", false),
        };
    }
}
