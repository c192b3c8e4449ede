using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Linearizability;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Chaos.Load;

/// <summary>The API through which a <see cref="Worker"/> calls. etcd's API has no uids, so there the uid of a version
/// and of a condition is the key's mod revision.</summary>
internal interface ILoadClient
{
    /// <summary>Whether it is etcd's API.</summary>
    bool IsEtcd { get; }

    /// <summary>Reads keys at one moment.</summary>
    /// <returns>Null if the read failed.</returns>
    Task<LoadResult?> ReadAsync(Key[] keys);

    /// <summary>Applies all operations or none.</summary>
    /// <returns>Null if the call failed and was certainly not applied.</returns>
    Task<LoadResult?> WriteAsync(WriteOperation[] operations);
}

/// <summary>How a call ended.</summary>
/// <param name="Outcome">Whether it was applied.</param>
/// <param name="Versions">What each key held before; null for an absent key.</param>
/// <param name="Uid">The uid of a native write; else 0.</param>
/// <param name="Revision">The revision after the call; 0 if it is not known.</param>
internal sealed record LoadResult(Outcome Outcome, IReadOnlyList<Version?> Versions, long Uid = 0, long Revision = 0)
{
    /// <summary>A write that may or may not be applied.</summary>
    public static readonly LoadResult Unknown = new(Outcome.Unknown, []);
}
