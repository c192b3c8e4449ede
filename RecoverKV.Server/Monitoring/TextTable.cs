using System.Globalization;
using System.Text;
using RecoverKV.Client;

namespace RecoverKV.Server.Monitoring;

/// <summary>A column of a <see cref="TextTable"/>.</summary>
internal sealed record TextColumn(string Heading, string[] Cells, bool IsNumeric = false)
{
    public int Width => Cells.Append(Heading).Max(cell => cell.Length);

    /// <summary>A column of texts, which may come from other nodes.</summary>
    public static TextColumn Words<T>(string heading, IEnumerable<T> rows, Func<T, string> cell) =>
        new(heading, [.. rows.Select(row => Printable.Line(cell(row)))]);

    /// <summary>A column of numbers, with a dash for null.</summary>
    public static TextColumn Numbers<T>(string heading, IEnumerable<T> rows, Func<T, long?> cell) =>
        new(heading, [.. rows.Select(row => cell(row)?.ToString(CultureInfo.InvariantCulture) ?? "-")], true);

    public string Pad(string cell) => IsNumeric ? cell.PadLeft(Width) : cell.PadRight(Width);
}

/// <summary>Lays out tables and notes for a terminal of 80 columns, without shortening any name or number.</summary>
internal static class TextTable
{
    /// <summary>The longest line.</summary>
    public const int Width = 80;

    /// <summary>What separates two columns, and what indents a line that continues another.</summary>
    public const string Spacing = "  ";

    /// <summary>The columns, less as many of the dispensable ones, in their order, as it takes to fit.</summary>
    public static List<TextColumn> Fit(IEnumerable<TextColumn> columns, params string[] dispensable)
    {
        var kept = columns.ToList();
        foreach (var heading in dispensable)
            if (!Fits(kept)) kept.RemoveAll(column => column.Heading == heading);
        return kept;
    }

    /// <summary>Whether the columns fit side by side.</summary>
    public static bool Fits(IEnumerable<TextColumn> columns) =>
        columns.Sum(column => column.Width + Spacing.Length) - Spacing.Length <= Width;

    /// <summary>The lines of a table. As many of the movable columns as it takes to fit are not shown side by side:
    /// their cells follow each row on indented lines.</summary>
    public static string Format(IReadOnlyList<TextColumn> columns, params string[] movable)
    {
        var kept = Fit(columns, movable);
        return Format(kept, [.. columns.Except(kept)]);
    }

    /// <summary>The lines of a table, in which the cells of some columns follow each row on indented lines.</summary>
    public static string Format(IReadOnlyList<TextColumn> columns, IReadOnlyList<TextColumn> below)
    {
        var text = new StringBuilder(Line(column => column.Heading));
        for (var row = 0; row < columns[0].Cells.Length; row++)
        {
            text.Append(Line(column => column.Cells[row]));
            foreach (var column in below.Where(column => column.Cells[row].Length > 0))
                text.Append(Wrap(Spacing + $"{column.Heading} {column.Cells[row]}".TrimStart()));
        }

        return text.ToString();

        string Line(Func<TextColumn, string> cell) =>
            string.Join(Spacing, columns.Select(column => column.Pad(cell(column)))).TrimEnd() + "\n";
    }

    /// <summary>Breaks a line at spaces, or within a word that is too long, and indents the further lines.</summary>
    public static string Wrap(string line)
    {
        var text = new StringBuilder();
        while (line.Length > Width)
        {
            var space = line.LastIndexOf(' ', Width);
            var end = space > Spacing.Length ? space : char.IsLowSurrogate(line[Width]) ? Width - 1 : Width;
            text.Append(line.AsSpan(0, end).TrimEnd()).Append('\n');
            line = Spacing + line[end..].TrimStart();
        }

        return text.Append(line).Append('\n').ToString();
    }
}
