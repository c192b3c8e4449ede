using RecoverKV.Host.Records.Parsers;

namespace RecoverKV.Host.Records.Detection;

/// <summary>The first rows of a sample in one dialect, and how well they fit it.</summary>
internal sealed class TableSample
{
    public const int MaxRows = 1000;

    /// <summary>The most rows that a title and a header can take together.</summary>
    public const int MaxLeadingRows = 10;

    private TableSample(Sample sample, TableDialect dialect)
    {
        (Sample, Dialect) = (sample, dialect);
        var parser = new TableParser(dialect);
        var (at, line) = (0, sample.FirstLine);
        while (All.Count < MaxRows && parser.Frame(sample.Span[at..], sample.IsComplete) is >= 0 and var length)
        {
            var frame = sample.Span.Slice(at, length);
            var text = sample.Bytes.Slice(at, RecordParser.TrimLineEnd(frame).Length);
            var cells = new List<byte[]>(2);
            var malformed = parser.Split(text.Span, cells) is not null;
            All.Add(new TableRow(line, at += length, text, cells, malformed));
            line += frame.Count(sample.LineEnd);
        }

        Rows = All.FindAll(row => !row.IsBlank);
        var leading = Math.Min(Rows.Count, MaxLeadingRows);
        HeaderIndex = Rows.FindIndex(0, leading, row => ColumnNames.Find(row) is not null);
        Titles = Rows.Take(leading).TakeWhile(row => row.CanBeTitle).Count();
        Fitting = Rows.Count(Fits);
        Misfits = Rows.Skip(Titles).Count(row => !Fits(row));
    }

    public Sample Sample { get; }

    public TableDialect Dialect { get; }

    /// <summary>All rows, including blank ones.</summary>
    public List<TableRow> All { get; } = [];

    /// <summary>The rows that are not blank.</summary>
    public List<TableRow> Rows { get; }

    /// <summary>The index in <see cref="Rows"/> of a leading row that names a key and a value column, or -1.</summary>
    public int HeaderIndex { get; }

    /// <summary>The number of leading rows that have the shape of a title.</summary>
    public int Titles { get; }

    /// <summary>The number of rows that can be records.</summary>
    public int Fitting { get; }

    /// <summary>The number of rows that can be neither records nor titles.</summary>
    public int Misfits { get; }

    /// <summary>Whether there is a header with nothing but titles above it.</summary>
    public bool HasHeader => HeaderIndex >= 0 && HeaderIndex <= Titles;

    public bool AllRowsFit => Fitting > 0 && Misfits == 0;

    public bool MostRowsFit => Fitting * 2 > Rows.Count;

    /// <summary>Whether <c>dump</c> can have written these rows: only records, LF, and keys in ascending order.
    /// </summary>
    public bool LooksLikeDump =>
        Sample.Offset == 0 && !Sample.HasCarriageReturns && Fitting == All.Count
        && (!Dialect.Quoted || Dialect.Syntax.Delimiter == ',' && Rows.TrueForAll(row => row.Cells.Count == 2))
        && Rows.Skip(1).Select((row, i) => row.Cells[0].AsSpan().SequenceCompareTo(Rows[i].Cells[0])).All(c => c > 0);

    public static TableSample Tsv(Sample sample) =>
        new(sample, new TableDialect(new CsvSyntax((byte)'\t', sample.LineEnd), Quoted: false));

    /// <summary>Reads CSV. If every row has a space after its first delimiter, such spaces are padding.</summary>
    public static TableSample Csv(Sample sample, byte delimiter)
    {
        var syntax = new CsvSyntax(delimiter, sample.LineEnd);
        var table = new TableSample(sample, new TableDialect(syntax, Quoted: true));
        var starts = table.Rows.Select(row => ByteAfterFirstDelimiter(row, syntax)).Where(b => b >= 0).ToList();
        return delimiter != '\t' && starts.Count >= 2 && starts.TrueForAll(b => b == ' ')
            ? new TableSample(sample, new TableDialect(syntax with { SkipSpaces = true }, Quoted: true))
            : table;
    }

    /// <summary>Whether a row can be a record. In TSV, further tabs belong to the value.</summary>
    public bool Fits(TableRow row) =>
        HasHeader ? !row.IsMalformed && row.Cells.Count >= 2
        : row.Cells is [{ Length: > 0 }, _, ..] && (!Dialect.Quoted || !row.IsMalformed && row.Width <= 2);

    private static int ByteAfterFirstDelimiter(TableRow row, CsvSyntax syntax)
    {
        var rest = row.Text.Span;
        return syntax.Field(ref rest, out _, out _) is null && !rest.IsEmpty ? rest[0] : -1;
    }
}
