using System.Text;
using System.Text.Json.Serialization;

namespace RecoverKV.Client.Contracts;

/// <summary>A version of a key.</summary>
/// <param name="Value">The value.</param>
/// <param name="Uid">The uid of the write that stored the value: its position in the order of all writes.</param>
public sealed record Version(ReadOnlyMemory<byte> Value, long Uid)
{
    /// <summary>The value decoded as UTF-8.</summary>
    [JsonIgnore]
    public string Text => Encoding.UTF8.GetString(Value.Span);

    /// <summary>The revision of that write; 0 if the response does not have it.</summary>
    internal long ModRevision { get; init; }
}
