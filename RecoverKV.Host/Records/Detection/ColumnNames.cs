using RecoverKV.Host.Records.Parsers;

namespace RecoverKV.Host.Records.Detection;

/// <summary>The words that identify a header row, in any letter case.</summary>
internal static class ColumnNames
{
    /// <summary>Names of the key column. If a header has several, the earliest in this list wins.</summary>
    private static readonly string[] Keys =
    [
        "key", "keys", "key name", "schlüssel", "clé", "clave", "name", "id", "setting", "variable", "parameter",
        "property", "option", "path",
    ];

    private static readonly string[] Values = ["value", "values", "val", "wert", "valeur", "valor"];

    /// <summary>Words that are frequent in headers but do not say which column is the key or the value.</summary>
    private static readonly string[] Others =
    [
        "amount", "code", "content", "count", "data", "date", "description", "email", "item", "label", "number",
        "price", "product", "quantity", "score", "size", "sku", "status", "text", "title", "total", "url", "user",
        "username",
    ];

    /// <summary>The columns that a row names, or null if it does not name both a key and a value column.</summary>
    public static TableColumns? Find(TableRow row)
    {
        // Quotes around only the key are how `dump` marks a record that reads like a header.
        if (row.IsMalformed || row.Cells.Count == 2 && row.Text.Span is [(byte)'"', .., not (byte)'"']) return null;
        var names = Enumerable.Range(0, row.Width).Select(i => Normalize(row.Cell(i))).ToList();
        var (key, value) = (IndexOfFirst(names, Keys), IndexOfFirst(names, Values));
        var lease = row.Cells.FindIndex(cell => LeaseField.IsName(cell.AsSpan().Trim(" \""u8)));
        return key >= 0 && value >= 0 ? new TableColumns(key, value, names.Count, lease) : null;
    }

    /// <summary>Whether a record would be taken for a header if it were the first row of a table.</summary>
    public static bool ReadsLikeHeader(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        Find(new TableRow(1, 0, default, [key.ToArray(), value.ToArray()], IsMalformed: false)) is not null;

    /// <summary>Whether a text is a usual name for a column.</summary>
    public static bool IsUsual(string text) =>
        Normalize(text) is var name && (Keys.Contains(name) || Values.Contains(name) || Others.Contains(name));

    private static string Normalize(string name) => name.ToLowerInvariant().Replace('_', ' ');

    private static int IndexOfFirst(List<string> names, string[] wanted) =>
        wanted.Select(name => names.IndexOf(name)).FirstOrDefault(index => index >= 0, -1);
}
