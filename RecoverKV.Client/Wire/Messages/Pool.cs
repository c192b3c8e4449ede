namespace RecoverKV.Client.Contracts;

/// <summary>A command about key spaces, as JSON, for the sequencer of the default space.</summary>
internal sealed record PoolRequest(long Id, ReadOnlyMemory<byte> Body) : IClientMessage;

/// <summary>The result of a <see cref="PoolRequest"/>, as JSON.</summary>
internal sealed record PoolReply(long Id, ReadOnlyMemory<byte> Body) : IReply
{
    AccessError IReply.Error => PoolResult.Of(this).AccessError;
}
