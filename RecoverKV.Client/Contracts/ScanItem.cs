using System.Text;
using System.Text.Json.Serialization;

namespace RecoverKV.Client.Contracts;

/// <summary>A key and its version, as returned by a scan.</summary>
/// <param name="Key">The key.</param>
/// <param name="Version">The value and the uid of the write that stored it.</param>
/// <param name="Numbers">The revisions, version counter and lease of the key. All are 0 if the node is too old to
/// report them.</param>
public readonly record struct ScanItem(Key Key, Version Version, KeyNumbers Numbers = default)
{
    // The version is not kept as an object, because a scan would need one for each key.
    private readonly ReadOnlyMemory<byte> _value = Version?.Value ?? default;
    private readonly long _uid = Version?.Uid ?? 0;
    private readonly bool _hasVersion = Version is not null;

    /// <summary>Creates an item whose <see cref="Numbers"/> are all zero.</summary>
    public ScanItem(Key Key, Version Version) : this(Key, Version, default) { }

    internal ScanItem(Key key, ReadOnlyMemory<byte> value, long uid, KeyNumbers numbers) : this(key, null!, numbers) =>
        (_value, _uid, _hasVersion) = (value, uid, true);

    /// <summary>The value and the uid of the write that stored it.</summary>
    public Version Version
    {
        get => _hasVersion ? new(_value, _uid) : null!;
        init => (_value, _uid, _hasVersion) = (value?.Value ?? default, value?.Uid ?? 0, value is not null);
    }

    /// <summary>The value.</summary>
    [JsonIgnore]
    public ReadOnlyMemory<byte> Value => _value;

    /// <summary>The value decoded as UTF-8.</summary>
    [JsonIgnore]
    public string Text => Encoding.UTF8.GetString(_value.Span);

    /// <summary>The uid of the write that stored the value.</summary>
    [JsonIgnore]
    public long Uid => _uid;

    /// <summary>Deconstructs the item into its key and its version.</summary>
    public void Deconstruct(out Key Key, out Version Version) => (Key, Version) = (this.Key, this.Version);

    internal ScanItem WithValue(ReadOnlyMemory<byte> value) => new(Key, value, Uid, Numbers);

    internal KeyValue ToKeyValue() =>
        new(Key, Value, Numbers.CreateRevision, Numbers.ModRevision, Numbers.Version, Numbers.Lease, Uid);
}
