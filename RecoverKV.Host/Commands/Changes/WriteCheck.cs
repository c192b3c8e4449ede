using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>The verdicts of a dry run on permissions and on space. They use no uid.</summary>
internal static class WriteCheck
{
    /// <summary>Returns by how much the data may grow.</summary>
    /// <exception cref="PermissionDeniedException">The user may not write the whole range.</exception>
    public static async Task<long?> RequireAsync(RecoverKvClient client, KeyRange range, CancellationToken cancellation)
    {
        var query = new HistoryQuery(HistoryQuestion.Window, After: long.MaxValue) { AsWriter = true };
        return (await client.History.AskAsync(range, query, cancellation)).Page.Room.FreeBytes;
    }

    /// <summary>Runs a call that a command can do without. Returns null if the cluster does not respond soon.</summary>
    public static async Task<T?> BrieflyAsync<T>(Func<CancellationToken, Task<T>> call) where T : class
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(2));
        try
        {
            return await call(limit.Token);
        }
        catch (Exception e) when (e is OperationCanceledException
            or NotDoneException and not (AccessDeniedException or SpaceException))
        {
            return null;
        }
    }

    /// <summary>Why a growth does not fit; null if it does.</summary>
    public static string? Shortage(long growth, long? free) => growth > 0 && growth > free
        ? $"this needs about {growth} bytes, but the quota has only {Math.Max(free.Value, 0)} left"
        : null;
}
