using System.Text.Json.Serialization;

namespace RecoverKV.Client.Contracts;

/// <summary>A key and its version, as returned by a scan.</summary>
/// <param name="Key">The key.</param>
/// <param name="Version">The value and the uid of the write that stored it.</param>
/// <param name="Numbers">The revisions, version counter and lease of the key. All are 0 if the node is too old to
/// report them.</param>
public readonly record struct ScanItem(Key Key, Version Version, KeyNumbers Numbers = default)
{
    /// <summary>Creates an item whose <see cref="Numbers"/> are all zero.</summary>
    public ScanItem(Key Key, Version Version) : this(Key, Version, default) { }

    /// <summary>The value.</summary>
    [JsonIgnore]
    public ReadOnlyMemory<byte> Value => Version?.Value ?? default;

    /// <summary>The value decoded as UTF-8.</summary>
    [JsonIgnore]
    public string Text => Version?.Text ?? "";

    /// <summary>The uid of the write that stored the value.</summary>
    [JsonIgnore]
    public long Uid => Version?.Uid ?? 0;

    /// <summary>Deconstructs the item into its key and its version.</summary>
    public void Deconstruct(out Key Key, out Version Version) => (Key, Version) = (this.Key, this.Version);
}
