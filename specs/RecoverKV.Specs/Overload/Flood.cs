using System.Collections.Concurrent;
using Grpc.Core;
using RecoverKV.Client;

namespace RecoverKV.Specs.Overload;

/// <summary>Callers that repeat a call without a pause. An overloaded cluster may refuse it, or time it out.</summary>
internal sealed record Flood(string Name, int Callers, Func<int, CancellationToken, Task> Call)
{
    public const string Served = "served";

    // Without it, the callers of a stopped node would take the CPUs from the others.
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>Returns how many calls have ended in each way.</summary>
    public async Task<IReadOnlyDictionary<string, int>> RunAsync(CancellationToken stop)
    {
        var outcomes = new ConcurrentDictionary<string, int>();
        await Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => Task.Run(() => CallAsync(caller), stop)));
        return outcomes;

        async Task CallAsync(int caller)
        {
            while (!stop.IsCancellationRequested)
            {
                var outcome = Served;
                try
                {
                    await Call(caller, stop);
                }
                catch (Exception e)
                    when (e is RpcException or RecoverKvException or OperationCanceledException or IOException)
                {
                    outcome = e is RpcException rpc ? rpc.StatusCode.ToString() : e.GetType().Name;
                    await Task.Delay(RetryDelay, CancellationToken.None);
                }

                outcomes.AddOrUpdate(outcome, 1, (_, count) => count + 1);
            }
        }
    }
}
