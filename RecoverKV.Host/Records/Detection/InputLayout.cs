namespace RecoverKV.Host.Records.Detection;

/// <summary>The result of detection: how to parse an input.</summary>
/// <param name="Format">One of <see cref="InputOptions.Formats"/>.</param>
/// <param name="Records">The part of the sample that starts with the first record.</param>
/// <param name="NewParser">Creates a parser for the input from there on.</param>
internal sealed record InputLayout(string Format, Sample Records, Func<RecordParser> NewParser);

/// <summary>What detection found and skipped, for the user to check. It is empty for a clean file.</summary>
internal sealed class Findings
{
    /// <summary>Properties of the file, such as "gzip".</summary>
    public List<string> Detected { get; } = [];

    /// <summary>Whole sentences, such as which line was skipped.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>The lines to print.</summary>
    public IReadOnlyList<string> Lines =>
        Detected.Count == 0 ? Notes : [$"detected {string.Join(", ", Detected)}", .. Notes];
}
