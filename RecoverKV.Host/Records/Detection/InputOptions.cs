using System.Text;

namespace RecoverKV.Host.Records.Detection;

/// <summary>What the user said about an input. Whatever is null is detected.</summary>
/// <param name="FileName">The name of the file, whose extension suggests a format.</param>
internal sealed record InputOptions(string FileName)
{
    /// <summary>The formats that <c>load</c> reads.</summary>
    public static readonly IReadOnlyList<string> Formats = ["tsv", "csv", "ndjson", "json", "env", "etcd", "consul"];

    public string? Format { get; init; }

    /// <summary>Read the input as <c>dump</c> writes it, and detect nothing.</summary>
    public bool Literal { get; init; }

    /// <summary>Whether nested JSON and YAML are read as settings, and the content never chooses the format.</summary>
    public bool ReadsSettings { get; init; }

    /// <summary>Whether a row that is skipped by mistake would have its key deleted.</summary>
    public bool Prunes { get; init; }

    public Encoding? Encoding { get; init; }

    public byte? Delimiter { get; init; }

    /// <summary>Whether the table has a header row. False also rules out a title.</summary>
    public bool? Header { get; init; }

    /// <summary>The number of lines to ignore at the start.</summary>
    public int SkipLines { get; init; }
}
