using System.Text;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Sources;

/// <summary>Merges sources as .NET merges its configuration providers: each setting comes from the last source that
/// has it. Tables and dumps alone are not settings, so their keys are exact and replace no others.</summary>
internal sealed class SourceLayers(IReadOnlyList<KeySource> layers) : IDisposable
{
    private readonly SortedRecords _merged = new();
    private readonly SettingNames _settings = new();

    public Key Prefix => layers[0].Prefix;

    /// <summary>The records with their whole keys, in ascending order. Call it once.</summary>
    public IEnumerable<KeyValue> Records()
    {
        // A dump can have more keys than fit in memory.
        if (layers is [{ IsSettings: false } only]) return only.Records();
        var areSettings = layers.Any(layer => layer.IsSettings);
        var taken = new HashSet<string>(areSettings ? SettingNames.Comparer : StringComparer.Ordinal);
        foreach (var layer in layers.Reverse())
        {
            var own = new Dictionary<string, Key>(taken.Comparer);
            HashSet<string> blank = [];
            foreach (var record in layer.Records())
            {
                var name = areSettings ? NameOf(record.Key) : Encoding.Latin1.GetString(record.Key.Bytes.Span);
                if (!own.TryAdd(name, record.Key.Detach()))
                    throw layer.Refusal($"{KeyText.Of(own[name])} and {KeyText.Of(record.Key)} are the same setting");
                if (record.Value.IsEmpty) blank.Add(name);
                if (taken.Add(name)) _merged.Add(record.Key, record.Value, 0);
            }

            if (!areSettings) continue;
            if (layer.ValuesAndArrays is { } nested)
                _settings.Add(own.Keys, nested.Select(NameOf), own.Values.SelectMany(ColonSteps), []);
            else _settings.Add(own.Keys, own.Keys.Except(blank), own.Keys.SelectMany(SettingNames.Steps), blank);
        }

        return _merged.Read().Select(record => new KeyValue(record.Key, record.Value, 0, 0, 0, 0, 0));
    }

    /// <summary>Whether a key that <see cref="Records"/> lacks would mix with the settings that it has.</summary>
    public bool Replaces(Key key) => _settings.Replaces(key.Bytes.Span[Prefix.Length..]);

    /// <summary>Refuses the sources if they do not say whether a key that they lack should stay.</summary>
    /// <exception cref="UsageException">They do not.</exception>
    public void RequireClear(Key key)
    {
        if (_settings.Doubt(key.Bytes.Span[Prefix.Length..]) is not { } doubt) return;
        throw new UsageException(
            $"it is not clear whether {KeyText.Of(key)} should stay: {doubt}. Number an array from 0, use --prune, or "
            + "name the source of that key as an earlier layer");
    }

    public void Dispose()
    {
        _merged.Dispose();
        foreach (var layer in layers) layer.Dispose();
    }

    private IEnumerable<(string, string)> ColonSteps(Key key) => SettingNames.ColonSteps(key.Bytes[Prefix.Length..]);

    private string NameOf(Key key) => SettingNames.Of(key.Bytes.Span[Prefix.Length..]);
}
