using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Configuration;

/// <summary>
/// The configured largest key and value, which must be equal on all nodes until the view records them (R15). There are
/// two sets of defaults: a new cluster accepts what etcd does, and one that 0.1.1 or an earlier release created keeps
/// that release's small limits, so that it can be upgraded node by node. The data directory records which set applies.
/// </summary>
/// <param name="Key">The largest key, in bytes.</param>
/// <param name="Value">The largest value, in bytes.</param>
internal sealed record SizeLimits(int Key, int Value)
{
    /// <summary>The defaults of a new cluster, as in reference.conf.</summary>
    public static readonly SizeLimits Default = new(RequestLimits.LongestKey, 1536 * 1024);

    private const string KeyPath = "limits.key", ValuePath = "limits.value";

    private static readonly SizeLimits SmallDefault = new(1024, 1024 * 1024);

    /// <summary>The default frame size, doubled until a value of this length fits; null if no frame holds it.</summary>
    public static int? FrameFor(long valueBytes)
    {
        for (var size = 4 * 1024 * 1024; size <= ClientLimits.FrameBytesMost; size *= 2)
            if (RequestLimits.LongestValue(size, Default.Key) >= valueBytes) return size;
        return null;
    }

    /// <summary>The limits of a new cluster, and of one with the small defaults. A new cluster has those too if its own
    /// defaults do not fit in the frame.</summary>
    public static (SizeLimits New, SizeLimits Small) Read(SettingsReader read, int frameSize)
    {
        var key = read.IsSet(KeyPath) ? (int)read.Size(KeyPath, 1, Default.Key) : (int?)null;
        var maxValue = RequestLimits.LongestValue(frameSize, key ?? SmallDefault.Key);
        if (maxValue < 1)
            throw InvalidSettingsException.Expected(
                SettingsReader.Full(KeyPath), ByteSize.Exact(key ?? SmallDefault.Key),
                $"a size that leaves space for values within recoverkv.frame-size = {ByteSize.Exact(frameSize)}");
        var value = read.IsSet(ValuePath) || maxValue < SmallDefault.Value
            ? (int)read.Size(ValuePath, 1, maxValue)
            : (int?)null;
        var small = new SizeLimits(key ?? SmallDefault.Key, value ?? SmallDefault.Value);
        var large = new SizeLimits(key ?? Default.Key, value ?? Default.Value);
        if (large.Value <= RequestLimits.LongestValue(frameSize, large.Key)) return (large, small);
        // Raising the value limit must not lower the key limit unnoticed.
        if (value > Default.Value)
            read.Warn(ValuePath, "with this value, keys are limited to 1KiB; set limits.key, or raise frame-size");
        return (small, small);
    }

    /// <summary>The options with these limits, and with the settings that all nodes must agree on (R12). The lease time
    /// is not among them, because all members of a view use the view's.</summary>
    public ProtocolOptions ApplyTo(ProtocolOptions options, IEnumerable<Member> members) => options with
    {
        MaxKeyBytes = Key,
        MaxValueBytes = Value,
        MaxRequestBytes = RequestLimits.LongestWrite(options.FrameSize, Key, Value),
        Agreed =
        [
            new Setting("recoverkv.members", $"[{string.Join(", ", members)}]"),
            new Setting("recoverkv.frame-size", ByteSize.Exact(options.FrameSize)),
            new Setting(SettingsReader.Full(KeyPath), ByteSize.Exact(Key)),
            new Setting(SettingsReader.Full(ValuePath), ByteSize.Exact(Value)),
        ],
    };
}
