using System.Text.Json;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>A store in a <see cref="ChangeSummary"/>.</summary>
/// <param name="Space">Its name; null if that is unknown.</param>
/// <param name="Id">Its cluster id; empty if it has none, as in a snapshot of etcd.</param>
/// <param name="Keys">How many keys are affected; null if that is unknown.</param>
/// <param name="Detail">Where it is, or which part of it is meant.</param>
internal sealed record SummaryStore(string? Space, Guid Id, long? Keys, string Detail)
{
    public static SummaryStore? Of(StoreInfo? store) => store is null ? null : new(
        store.Name, store.Id, store.Figures?.Keys,
        store.State.ToString().ToLowerInvariant() + (store.Since is { } since ? $" {ChangeSummary.Show(since)}" : "")
        + (store.Nodes.Length > 0 ? $", on {string.Join(", ", store.Nodes)}" : ""));

    public void Write(Utf8JsonWriter json, string name)
    {
        json.WriteStartObject(name);
        WriteFields(json);
        json.WriteEndObject();
    }

    public void WriteFields(Utf8JsonWriter json)
    {
        json.WriteString("space", Space);
        json.WriteString("store", Id);
        if (Keys is { } keys) json.WriteNumber("keys", keys);
        else json.WriteNull("keys");
        json.WriteString("detail", Detail);
    }

    /// <inheritdoc/>
    public override string ToString() => (Space is null ? "" : $"{Space}/") + (Id == Guid.Empty ? "unknown" : $"{Id}")
        + $": {Keys switch { null => "keys not counted", 1 => "1 key", _ => $"{Keys} keys" }}, {Detail}";
}
