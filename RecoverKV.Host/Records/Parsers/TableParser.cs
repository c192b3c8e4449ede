namespace RecoverKV.Host.Records.Parsers;

/// <summary>How a table is written.</summary>
/// <param name="Syntax">The delimiter, the line ending and the padding.</param>
/// <param name="Quoted">True for CSV with any delimiter. False for TSV, in which a quote is an ordinary byte.</param>
internal sealed record TableDialect(CsvSyntax Syntax, bool Quoted)
{
    /// <summary>Where the key and the value are.</summary>
    public TableColumns Columns { get; init; } = TableColumns.Default;

    /// <summary>Whether tabs at the end of a TSV row are empty cells rather than part of the value.</summary>
    public bool TrimTrailingTabs { get; init; }
}

/// <summary>The positions of the key and value columns, from 0, the number of columns, and the position of a
/// <see cref="LeaseField"/> or -1.</summary>
internal readonly record struct TableColumns(int Key, int Value, int Count, int Lease = -1)
{
    public static TableColumns Default => new(0, 1, 2);
}

/// <summary>Parses TSV and CSV as editors and spreadsheets save them: with any line ending, blank rows, and empty
/// cells at the end of a row.</summary>
internal sealed class TableParser(TableDialect dialect) : RecordParser
{
    /// <summary>The number of columns of a spreadsheet. It bounds the memory for one row.</summary>
    private const int MaxColumns = 16 * 1024;

    private readonly CsvSyntax _syntax = dialect.Syntax;
    private readonly bool _plainTsv = !dialect.Quoted && dialect.Columns == TableColumns.Default;
    private readonly List<byte[]> _cells = [];

    /// <inheritdoc/>
    public override byte LineEnd => _syntax.LineEnd;

    /// <inheritdoc/>
    public override bool HasQuotedFields => dialect.Quoted;

    /// <inheritdoc/>
    public override int Read(ReadOnlySpan<byte> data, bool last, out InputRecord item)
    {
        item = default;
        var length = Frame(data, last);
        if (length < 0) return length;
        var row = TrimLineEnd(data[..length]);
        item = _plainTsv ? ParseTsv(row) : ParseCells(row);
        return length;
    }

    /// <summary>The length of the first row with its line ending, or -1 if it is incomplete.</summary>
    public int Frame(ReadOnlySpan<byte> data, bool last) =>
        dialect.Quoted ? _syntax.Frame(data, last) : LineLength(data, _syntax.LineEnd, last);

    /// <summary>Adds the cells of a row to a list. Returns null, or what is wrong with the row.</summary>
    public string? Split(ReadOnlySpan<byte> row, List<byte[]> cells)
    {
        for (var more = true; more;)
        {
            if (cells.Count == MaxColumns) return $"the row has more than {MaxColumns} fields";
            byte[] cell;
            if (dialect.Quoted)
            {
                if (_syntax.Field(ref row, out cell, out more) is { } error) return error;
            }
            else
            {
                var end = row.IndexOf(_syntax.Delimiter);
                more = end >= 0;
                cell = (more ? row[..end] : row).ToArray();
                row = row[(end + 1)..];
            }

            cells.Add(cell);
        }

        if (dialect.Quoted) CsvFormulas.Unescape(cells);
        return null;
    }

    /// <summary>Whether a row holds nothing. Spaces before a delimiter are a key, as <c>dump</c> can write one.
    /// </summary>
    public static bool IsBlank(List<byte[]> cells) =>
        cells.Count == 1 ? cells[0].AsSpan().Trim(" \t"u8).IsEmpty : cells.TrueForAll(cell => cell.Length == 0);

    private InputRecord ParseTsv(ReadOnlySpan<byte> row)
    {
        var tab = row.IndexOf((byte)'\t');
        if (tab <= 0 && row.Trim(" \t"u8).IsEmpty) return InputRecord.Skipped(InputKind.Blank);
        if (tab < 0) return InputRecord.Bad(TsvFormat.NoTab);
        var value = row[(tab + 1)..];
        if (dialect.TrimTrailingTabs) value = value.TrimEnd((byte)'\t');
        return InputRecord.Of(row[..tab].ToArray(), value.ToArray());
    }

    private InputRecord ParseCells(ReadOnlySpan<byte> row)
    {
        _cells.Clear();
        if (Split(row, _cells) is { } error) return InputRecord.Bad(error);
        if (IsBlank(_cells)) return InputRecord.Skipped(InputKind.Blank);
        var (key, value, count, lease) = dialect.Columns;
        while (_cells.Count > count && _cells[^1].Length == 0) _cells.RemoveAt(_cells.Count - 1);
        if (_cells.Count <= count && _cells.Count > Math.Max(key, value))
        {
            var showsLease = lease >= 0 && lease < _cells.Count && LeaseField.IsSet(_cells[lease]);
            return InputRecord.Of(_cells[key], _cells[value]) with { ShowsLease = showsLease };
        }

        if (count > 2 || _syntax.Delimiter != ',')
            return InputRecord.Bad($"expected {count} fields, got {_cells.Count}");
        return InputRecord.Bad(_cells.Count > count ? CsvSyntax.TooManyFields : CsvSyntax.OneField);
    }
}
