using System.Text.Unicode;
using RecoverKV.Client;
using RecoverKV.Host.Records.Parsers;

namespace RecoverKV.Host.Records.Detection;

/// <summary>Detects the delimiter, the quoting and the columns of TSV and CSV.</summary>
internal static class TableDetector
{
    private const byte Tab = (byte)'\t', Comma = (byte)',', Semicolon = (byte)';', Quote = (byte)'"';

    /// <summary>From this number of rows on, an input that consists mostly of bad lines is foreign.</summary>
    private const int MinForeignRows = 10;

    /// <exception cref="UsageException">The input is ambiguous, or it is not a table.</exception>
    public static InputLayout Detect(Sample sample, InputOptions options, Findings findings)
    {
        var table = Choose(sample, options, findings);
        RefuseForeign(table, options);
        var dialect = table.Dialect;
        if (dialect.Quoted && dialect.Syntax.Delimiter != Comma)
            findings.Detected.Add($"the delimiter {Printable.Quote([dialect.Syntax.Delimiter])}");
        if (dialect.Syntax.SkipSpaces) findings.Detected.Add("spaces after the delimiter (--literal keeps them)");

        var (skipped, columns) = LeadingRows.Find(table, options, findings);
        if (skipped > 0 && options.Format is null) RefuseExport(table, skipped, columns);
        if (!dialect.Quoted && HasEmptyLastColumn(table, skipped))
        {
            findings.Detected.Add("an empty last column (--literal keeps its tabs)");
            dialect = dialect with { TrimTrailingTabs = true };
        }

        dialect = dialect with { Columns = columns };
        var records = table.Sample.Skip(skipped == 0 ? 0 : table.Rows[skipped - 1].End);
        return new InputLayout(dialect.Quoted ? "csv" : "tsv", records, () => new TableParser(dialect));
    }

    private static TableSample Choose(Sample sample, InputOptions options, Findings findings)
    {
        var delimiter = options.Delimiter;
        if (options.Format == "tsv") return TableSample.Tsv(sample);
        if (DeclaredDelimiter(sample) is { } declared)
        {
            findings.Notes.Add($"skipped line {sample.FirstLine}, which names the delimiter");
            return TableSample.Csv(sample.Skip(sample.LineLength), delimiter ?? declared);
        }

        if (delimiter is { } given) return TableSample.Csv(sample, given);
        if (RecordFormat.Choose(options.Format, options.FileName) is CsvFormat) return ChooseCsv(sample);
        var tsv = TableSample.Tsv(sample);
        if (options.ReadsSettings || tsv.MostRowsFit || ChooseCsv(sample) is not { AllRowsFit: true } csv
            || csv.Fitting <= tsv.Fitting)
            return QuotedTsv(tsv) ?? tsv;
        return csv.Rows.Where(csv.Fits).Any(row => !row.IsComment
            && (row.Cell(0).Contains('=') || row.Cell(0).Contains(": ", StringComparison.Ordinal)))
            ? throw new UsageException(
                "the lines may be CSV, or settings such as NAME=A,B or NAME: A,B; use --format csv or --format env")
            : csv;
    }

    /// <summary>The delimiter in a first line such as <c>sep=;</c>, which Excel reads.</summary>
    public static byte? DeclaredDelimiter(Sample sample) =>
        RecordParser.TrimLineEnd(sample.Span[..Math.Max(sample.LineLength, 0)]).Trim(Quote) is
        [
            (byte)'s' or (byte)'S', (byte)'e' or (byte)'E', (byte)'p' or (byte)'P', (byte)'=',
            (Comma or Semicolon or Tab or (byte)'|') and var delimiter,
        ]
            ? delimiter
            : null;

    private static TableSample ChooseCsv(Sample sample)
    {
        var comma = TableSample.Csv(sample, Comma);
        if (comma.HasHeader) return comma;
        TableSample[] others = [TableSample.Csv(sample, Semicolon), TableSample.Csv(sample, Tab)];
        var other = others.FirstOrDefault(table => table.HasHeader) ?? others.MaxBy(CleanRows)!;
        if (comma.Fitting < comma.Rows.Count)
            return other.HasHeader || CleanRows(other) > CleanRows(comma) ? other : comma;
        if (other.Rows.Count == 0 || CleanRows(other) < other.Rows.Count) return comma;

        // Every row has the other delimiter and then a comma, as in "price;1,50".
        if (other.Rows.TrueForAll(row => row.Cell(1).Split(',') is [[.., >= '0' and <= '9'], [>= '0' and <= '9', ..]]))
            return other;
        var name = other.Dialect.Syntax.Delimiter == Tab ? "tab" : "';'";
        throw new UsageException(
            $"the delimiter is ambiguous: {comma.Rows[0].Description} and all other rows can be split at a comma or "
            + $"at a {(name == "tab" ? name : "semicolon")}; use --delimiter , or --delimiter {name}");
    }

    /// <summary>The number of rows that fit with a key that contains no other delimiter.</summary>
    private static int CleanRows(TableSample table) =>
        table.Rows.Count(row => table.Fits(row)
            && (row.Text.Span[0] == Quote || !row.Cells[0].AsSpan().ContainsAny(Comma, Semicolon, Tab)));

    /// <summary>Spreadsheets quote the fields of TSV like those of CSV. In other TSV, quotes are data, as in a value
    /// that is a JSON string. Returns null unless the quotes are clearly of the first kind.</summary>
    private static TableSample? QuotedTsv(TableSample tsv)
    {
        var sample = tsv.Sample;
        if (!tsv.Rows.Exists(row => row.Cells.Exists(cell => cell is [Quote, ..]))) return null;
        var quoted = TableSample.Csv(sample, Tab);
        if (!quoted.AllRowsFit) return null;
        var exported = sample.Offset > 0 || sample.HasCarriageReturns || quoted.HasHeader;
        var cells = quoted.Rows.SelectMany(row => row.Cells);
        return tsv.Rows.TrueForAll(row => row.Cells.TrueForAll(cell => cell is [Quote, .., Quote]))
            || !tsv.AllRowsFit && cells.Any(cell => cell.AsSpan().ContainsAny("\r\n"u8))
            || quoted.Rows.Exists(row => row.Cells is [var key, ..] && key.AsSpan().Contains(Tab))
            || exported && cells.Any(cell => cell.AsSpan().ContainsAny(Quote, Tab))
            ? quoted
            : null;
    }

    private static bool HasEmptyLastColumn(TableSample table, int skipped) =>
        table.Rows.Count > skipped && (table.Rows.Count >= 2 || !table.LooksLikeDump)
        && table.Rows.Skip(skipped).All(row => row.Cells is [_, _, .., []]);

    private static void RefuseForeign(TableSample table, InputOptions options)
    {
        var rows = table.Rows;
        var start = table.Sample.Span[..Math.Min(table.Sample.Span.Length, 128 * 1024)];
        var misfit = rows.Find(row => !table.Fits(row) && !row.IsComment);
        var binary = rows.Count == 0
            ? start.Contains((byte)0) && !start.Contains(table.Dialect.Syntax.Delimiter)
            : (rows.Count - table.Fitting) * 4 > rows.Count && rows.Exists(IsBinary);
        if (binary)
        {
            throw new UsageException(
                "the input is binary data, not text with keys and values; if it is text, name its encoding with "
                + "--encoding, or use --literal");
        }

        if (misfit is null || options.Format is not null || options.Delimiter is not null) return;
        if (table.Fitting * 2 >= rows.Count || rows.Count < MinForeignRows) return;
        throw new UsageException(
            $"the format is not recognized: most lines, such as {misfit.Description}, are not one key and one value "
            + "in TSV or CSV; use --format or --delimiter, or name the columns \"key\" and \"value\" in a header");
    }

    /// <summary>Refuses a table that was made of etcd's or Consul's JSON without decoding it.</summary>
    private static void RefuseExport(TableSample table, int skipped, TableColumns columns)
    {
        var header = table.Rows[skipped - 1];
        var names = Enumerable.Range(0, header.Width).Select(header.Cell).ToList();
        var isExport = names.Exists(name => Base64Text.IsEtcdField(name) || Base64Text.IsConsulField(name))
            || names.Count == 3 && names.Contains("flags", StringComparer.OrdinalIgnoreCase);
        var values = table.Rows.Skip(skipped).Select(row => row.Cells.ElementAtOrDefault(columns.Value) ?? []).ToList();
        if (isExport && values.Exists(value => value.Length > 0) && values.TrueForAll(Base64Text.IsValid))
            throw new UsageException(
                "the table has the columns of an etcd or Consul export, with values in base64; load the JSON export, "
                + $"or use --format {(table.Dialect.Quoted ? "csv" : "tsv")} to store them as they are");
    }

    private static bool IsBinary(TableRow row) =>
        row.Text.Span.Contains((byte)0) || !Utf8.IsValid(row.Text.Span) && row.Text.Span.ContainsAnyInRange<byte>(1, 8);
}
