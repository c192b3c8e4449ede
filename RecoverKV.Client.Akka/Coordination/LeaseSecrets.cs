using System.Collections.Concurrent;
using Akka.Actor.Setup;

namespace RecoverKV.Client.Akka.Coordination;

/// <summary>Settings that have only a placeholder in HOCON, which <c>akka.log-config-on-start</c> prints.</summary>
internal sealed class LeaseSecrets : Setup
{
    private readonly ConcurrentDictionary<string, string> _values = new();

    /// <summary>Returns the placeholder for a value.</summary>
    internal string? Hide(string? value)
    {
        if (string.IsNullOrEmpty(value)) return value;
        var placeholder = $"(hidden {Guid.NewGuid():N})";
        _values[placeholder] = value;
        return placeholder;
    }

    /// <summary>Returns the value of a placeholder, and any other text as it is.</summary>
    internal string? Reveal(string? text) => text is null ? null : _values.GetValueOrDefault(text, text);
}
