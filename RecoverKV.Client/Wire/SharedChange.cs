namespace RecoverKV.Client.Wire;

/// <summary>R14: holds the encodings of a change that a node sends to several watches. The first watch that needs one
/// stores it, and it is garbage once the last has sent it. Threads that race store equal values.</summary>
internal sealed class SharedChange
{
    /// <summary>A larger change is mostly its values, which are sent straight from the replica's memory.</summary>
    public const int MaxBytes = 16 * 1024;

    /// <summary>The change in the client protocol.</summary>
    public byte[]? Native { get; set; }

    /// <summary>The event of etcd's API.</summary>
    public object? Etcd { get; set; }
}
