namespace RecoverKV.Chaos.Etcd;

/// <summary>A response of a node, and the serializable read at the same node that followed it. Times are those of
/// <see cref="Load.MonotonicClock"/>.</summary>
/// <param name="Node">The number of the node.</param>
/// <param name="User">The client's user; null without authentication.</param>
/// <param name="Method">The method that gave the response.</param>
/// <param name="Call">When its call began, or its stream.</param>
/// <param name="Return">When the read ended.</param>
/// <param name="Answered">The revision of the response.</param>
/// <param name="Found">The revision of the read; 0 if it failed with "future revision".</param>
internal sealed record ReadBack(
    int Node, string? User, string Method, long Call, long Return, long Answered, long Found);
