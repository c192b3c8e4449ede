namespace RecoverKV.Actors.Configuration;

/// <summary>A setting is missing, unknown or makes no sense: one line with its path, what was found and what would be
/// right.</summary>
public sealed class InvalidSettingsException : NodeFailedException
{
    /// <summary>With a message of one line.</summary>
    public InvalidSettingsException(string message, Exception? inner = null) : base(message, inner) { }

    /// <summary>Whether the same settings may work later: a file is not there yet, is being replaced, or is not valid
    /// at the time that the clock shows.</summary>
    internal bool IsTransient
    {
        get => field || InnerException is InvalidSettingsException { IsTransient: true };
        init;
    }

    /// <summary>What is wrong with the value of a key.</summary>
    internal static InvalidSettingsException Of(string path, string found, string right) =>
        new($"{path} is {(found.Length == 0 ? "empty" : found)}: {right}.");

    /// <summary>A key has an unexpected value: <c>recoverkv.chaos: expected on or off, got "maybe".</c></summary>
    /// <param name="path">The full path of the key.</param>
    /// <param name="found">The value, or a description of it; empty for an empty value.</param>
    /// <param name="expected">The values that are allowed, as a noun phrase.</param>
    /// <param name="advice">Whole sentences that follow the message.</param>
    internal static InvalidSettingsException Expected(string path, string found, string expected, string advice = "") =>
        new($"{path}: expected {expected}, got {(found.Length == 0 ? "no value" : found)}. {advice}".TrimEnd());
}
