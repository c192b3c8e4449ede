using System.CommandLine;
using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands.Spaces;

/// <summary>Deleted and replaced stores as text and as JSON.</summary>
internal static class KeptText
{
    public static void Print(Terminal terminal, ParseResult parsed, IReadOnlyList<StoreInfo> stores)
    {
        if (stores.Count == 0 && !JsonOutput.IsRequested(parsed))
            terminal.Out.WriteLine("No deleted or replaced store is kept.");
        foreach (var store in stores)
        {
            var text = $"{store.Name} {store}, kept until {Show(store.KeptUntil) ?? "it is erased"}";
            JsonOutput.Print(terminal, parsed, text, json => Write(json, store));
        }
    }

    /// <summary>Writes the warnings of a command, and the stores that it has kept.</summary>
    public static void WriteOutcome(Utf8JsonWriter json, PoolResult result)
    {
        json.WriteStrings("warnings", result.Warnings ?? []);
        json.WriteObjects("kept", result.Kept ?? [], store => Write(json, store));
    }

    private static void Write(Utf8JsonWriter json, StoreInfo store)
    {
        json.WriteString("space", store.Name);
        json.WriteString("store", store.Id);
        json.WriteString("state", store.State.ToString().ToLowerInvariant());
        SpaceText.WriteOrNull(json, "keys", store.Figures?.Keys);
        json.WriteString("since", Show(store.Since));
        json.WriteString("keptUntil", Show(store.KeptUntil));
        json.WriteStrings("nodes", store.Nodes);
    }

    private static string? Show(DateTimeOffset? time) => time is { } known ? ChangeSummary.Show(known) : null;
}
