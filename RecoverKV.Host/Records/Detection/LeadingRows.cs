using System.Globalization;
using RecoverKV.Host.Records.Parsers;

namespace RecoverKV.Host.Records.Detection;

/// <summary>
/// Finds the title and the header above the records of a table. A row that could be a record is skipped only on clear
/// evidence, and is always reported. With weaker evidence the input is refused, or the row is stored with a note.
/// </summary>
internal static class LeadingRows
{
    /// <summary>Returns how many of the rows that are not blank precede the records, and the columns.</summary>
    /// <param name="table">The table.</param>
    /// <param name="options">What the user said about it.</param>
    /// <param name="findings">Receives a note for each skipped row.</param>
    /// <exception cref="UsageException">A row may or may not be a record.</exception>
    public static (int Count, TableColumns Columns) Find(TableSample table, InputOptions options, Findings findings)
    {
        var (rows, columns, header) = (table.Rows, TableColumns.Default, options.Header);
        if (header == false || rows.Count == 0) return (0, columns);
        if (header is null && table.HasHeader && table.LooksLikeDump && IsRecordOfDump(table, findings))
            return (0, columns);

        var count = table.HasHeader ? table.HeaderIndex : CountTitles(table);
        // Without a header below it, a title may be a record that lacks its delimiter.
        if (options.ReadsSettings && !table.HasHeader
            && rows[..count].Find(r => !r.IsComment && (options.Prunes || char.IsLower(r.Cell(0).FirstOrDefault())))
                is { } title)
            throw new UsageException($"{title.Description} is not a record; --skip-lines {title.Line} skips it");
        foreach (var row in rows[..count])
            findings.Notes.Add($"skipped {row.Description} as a title; use --no-header if it is data");
        if (!table.HasHeader && header is null)
        {
            CheckFirstRecord(table, count, findings);
            return (count, columns);
        }

        var names = rows[count];
        findings.Notes.Add($"skipped {names.Description} as a header; use --no-header if it is data");
        columns = ColumnNames.Find(names) ?? columns;
        if (columns != TableColumns.Default)
            findings.Notes.Add($"keys are in column {columns.Key + 1} and values in column {columns.Value + 1}");
        return (count + 1, columns);
    }

    /// <summary>Decides about a header in rows that <c>dump</c> can have written. CSV has no such doubt about its
    /// first row, because <c>dump</c> marks it with quotes.</summary>
    private static bool IsRecordOfDump(TableSample table, Findings findings)
    {
        var row = table.Rows[table.HeaderIndex];
        if (table.Dialect.Quoted && table.HeaderIndex == 0) return false;
        if (table.Rows.Count == 1 && table.Sample.IsComplete)
        {
            findings.Notes.Add($"{row.Description} is the only row, so it is data; use --header to skip it");
            return true;
        }

        if (table.HeaderIndex == 0 && !row.Text.Span.SequenceEqual("key\tvalue"u8)) return false;
        throw new UsageException(
            $"{row.Description} may be a header, or a record of a dump, as the rows are sorted; use --header to skip "
            + "it or --no-header to store it");
    }

    private static int CountTitles(TableSample table)
    {
        var rows = table.Rows;
        var count = 0;
        TableRow? doubtful = null;
        // At least one row must remain, or there is nothing that these could be the title of.
        for (var i = 0; i < Math.Min(table.Titles, rows.Count - 1) && table.Fitting > 0; i++)
        {
            var row = rows[i];
            var gap = BlankRowAfter(table, row);
            var others = rows.Skip(i + 1);
            bool title;
            if (table.Fits(row))
            {
                // A spreadsheet pads the title and the empty row below it with delimiters.
                title = row.Width == 1 && (row.IsComment && !table.LooksLikeDump
                    || IsProse(row) && gap is { Cells.Count: > 1 });
                var standsOut = IsProse(row) && !table.LooksLikeDump && others.All(r => r.Width > 1 && !IsProse(r));
                if (row.IsComment || standsOut && (gap is not null || row.Cell(0).Contains(' '))) doubtful = row;
            }
            else
            {
                title = row.IsComment || gap is not null
                    || IsProse(row) && !char.IsLower(row.Cell(0).FirstOrDefault())
                    && others.All(r => table.Fits(r) && !IsProse(r));
            }

            if (title) (count, doubtful) = (i + 1, null);
        }

        return doubtful is null ? count : throw Doubt(doubtful, "a title", $"--skip-lines {doubtful.Line}");
    }

    /// <summary>Looks for a header that does not name a key and a value column, or that has other rows above it.
    /// </summary>
    private static void CheckFirstRecord(TableSample table, int index, Findings findings)
    {
        var (row, others) = (table.Rows[index], table.Rows[(index + 1)..]);
        if (table.HeaderIndex > index && !table.LooksLikeDump)
        {
            var above = table.Rows[table.HeaderIndex - 1];
            if (BlankRowAfter(table, above) is not null || IsProse(above) && IsWord(above.Cell(1)))
                throw Doubt(above, "a title", $"--skip-lines {table.Rows[table.HeaderIndex].Line - 1}");
        }

        if (others.Count == 0 || !table.Fits(row) || !IsWord(row.Cell(0)) || !IsWord(row.Cell(1))) return;
        var aboveNumbers = others.TrueForAll(r => IsNumber(r.Cell(0))) || others.TrueForAll(r => IsNumber(r.Cell(1)));
        var usual = ColumnNames.IsUsual(row.Cell(1)) && (aboveNumbers || ColumnNames.IsUsual(row.Cell(0)));
        if (usual && !table.LooksLikeDump) throw Doubt(row, "a header", "--header");
        if (usual || aboveNumbers && others.Count > 1)
            findings.Notes.Add($"{row.Description} is read as data; use --header if it is a header");
    }

    private static UsageException Doubt(TableRow row, string what, string option) =>
        new($"{row.Description} may be {what} or a record; use {option} to skip it or --no-header to store it");

    private static TableRow? BlankRowAfter(TableSample table, TableRow row) =>
        table.All.Find(next => next.Line > row.Line) is { IsBlank: true } blank ? blank : null;

    /// <summary>Whether the first cell reads like a phrase rather than an identifier.</summary>
    private static bool IsProse(TableRow row) => row.Cell(0) is [var first, var second, ..] text
        && (char.IsUpper(first) && char.IsLower(second) || text.Contains(' ') || !char.IsAscii(first));

    private static bool IsWord(string text) =>
        text is [var first, _, ..] && char.IsLetter(first) && text.All(c => char.IsLetter(c) || " _()".Contains(c));

    private static bool IsNumber(string text) =>
        double.TryParse(text, NumberStyles.Number, CultureInfo.InvariantCulture, out _);
}
