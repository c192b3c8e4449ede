using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Chaos.Load;

/// <summary>The load's calls through the client library.</summary>
internal sealed class NativeLoadClient(RecoverKvClient client) : ILoadClient
{
    public bool IsEtcd => false;

    public async Task<LoadResult?> ReadAsync(Key[] keys)
    {
        try
        {
            return new LoadResult(Outcome.Applied, [.. (await client.GetManyAsync(keys)).Select(r => r.Version)]);
        }
        catch (RecoverKvException)
        {
            return null;
        }
    }

    public async Task<LoadResult?> WriteAsync(WriteOperation[] operations)
    {
        try
        {
            var result = await client.WriteAsync(operations, returnPrevious: true);
            return result.Applied
                ? new LoadResult(Outcome.Applied, result.Previous, result.Uid, result.Revision)
                : new LoadResult(Outcome.Refused, result.Previous, result.Uid);
        }
        catch (OutcomeUnknownException)
        {
            return LoadResult.Unknown;
        }
        catch (NotDoneException)
        {
            return null;
        }
    }
}
