using System.Text.Json.Serialization;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>The kind of a <see cref="WatchEvent"/>.</summary>
public enum WatchEventKind
{
    /// <summary>A value was stored.</summary>
    Put = 0,

    /// <summary>A key was deleted, explicitly or with its lease.</summary>
    Delete = 1,

    /// <summary>A progress notification: there are no further changes up to this revision.</summary>
    Progress = 2,
}

/// <summary>An event that a watch reports.</summary>
/// <param name="Kind">What happened.</param>
/// <param name="Item">The key after the change. For a deletion, the value is empty and the version is 0. For a progress
/// notification, the key is empty.</param>
/// <param name="Previous">The previous version, if it was requested, existed and has not been compacted. Otherwise
/// null.</param>
/// <param name="Revision">The revision of the change. One write creates one revision, however many keys it
/// changes.</param>
/// <param name="IsLast">True if no more events of this or an earlier revision follow. A watch that starts at the next
/// revision then misses nothing and repeats nothing.</param>
public readonly record struct WatchEvent(
    WatchEventKind Kind, KeyValue Item, KeyValue? Previous, long Revision, bool IsLast)
{
    /// <summary>The key that changed. It is empty for a progress notification.</summary>
    [JsonIgnore]
    public Key Key => Item?.Key ?? default;

    /// <summary>The new value. It is empty unless the event is a put.</summary>
    [JsonIgnore]
    public ReadOnlyMemory<byte> Value => Item?.Value ?? default;

    /// <summary>The new value decoded as UTF-8, or null unless the event is a put.</summary>
    [JsonIgnore]
    public string? Text => Kind == WatchEventKind.Put ? Item?.Text : null;
}
