using RecoverKV.Chaos.Load;
using RecoverKV.Client;

namespace RecoverKV.Chaos.Coordination;

/// <summary>What a watcher does: it tells all that its watch tells, until its standard input ends.</summary>
internal static class WatcherProcess
{
    /// <summary>An empty store has revision 1.</summary>
    public const long FirstChange = 2;

    public static Task<int> RunAsync(string[] contacts) =>
        ClientProcess.RunAsync(contacts, 1, (client, end) => WatchAsync(client, ReportingProcess.Tell, end));

    public static async Task WatchAsync(RecoverKvClient client, Action<WatchTold> report, CancellationToken end)
    {
        for (var from = FirstChange; ;)
        {
            try
            {
                await foreach (var told in client.WatchAsync(Words.All, new WatchOptions { FromRevision = from }, end))
                {
                    var item = told.Item;
                    report(new WatchTold(
                        MonotonicClock.Now, told.Revision, item.Key.ToString(), item.Version, item.Uid,
                        item.Value.IsEmpty ? 0 : Words.Number(item.Value.Span), told.IsLast));
                }
            }
            catch (CompactedException e)
            {
                from = e.FirstRevision;
                report(new WatchTold(MonotonicClock.Now, from, null));
            }
        }
    }
}
