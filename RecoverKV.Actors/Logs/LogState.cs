using System.Collections;

namespace RecoverKV.Actors.Logs;

/// <summary>An entry as the state of an <c>ILogger</c> call. Providers read the named values from the list.</summary>
internal sealed class LogState(string node, LoggedEvent entry) : IReadOnlyList<KeyValuePair<string, object?>>
{
    public string Node => node;

    public LoggedEvent Entry => entry;

    public int Count => entry.Fields.Length + 2;

    public KeyValuePair<string, object?> this[int index] => index switch
    {
        0 => new("node", node),
        1 => new("source", entry.Source),
        _ => new(entry.Fields[index - 2].Name, entry.Fields[index - 2].Value),
    };

    public IEnumerator<KeyValuePair<string, object?>> GetEnumerator()
    {
        for (var i = 0; i < Count; i++) yield return this[i];
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>The message, as one line without control characters, because a provider may print it as is.</summary>
    public override string ToString() => LogLines.OneLine(entry.Message);
}
