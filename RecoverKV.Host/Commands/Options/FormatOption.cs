using System.CommandLine;
using RecoverKV.Host.Records;

namespace RecoverKV.Host.Commands;

/// <summary><c>--format</c> of <c>dump</c> and <c>scan</c>.</summary>
internal static class FormatOption
{
    public static Option<string?> Create()
    {
        var option = new Option<string?>("--format", "-f")
        {
            HelpName = "tsv|csv|ndjson",
            Description = "The record format: tsv (key, tab, value; no escaping), csv (RFC 4180, no header) or ndjson "
                + "(one JSON object per line; can hold any bytes). Default: by file extension, or else tsv.",
        };
        option.AcceptOnlyFromAmong([.. RecordFormat.All.Select(f => f.Name)]);
        return option;
    }
}
