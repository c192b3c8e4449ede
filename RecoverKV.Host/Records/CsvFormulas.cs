using System.Text;
using System.Text.RegularExpressions;

namespace RecoverKV.Host.Records;

/// <summary>
/// Keeps a spreadsheet from evaluating keys and values. In a row with a formula, an apostrophe is put before each
/// formula and each apostrophe that could start a cell. A third cell marks the row, because an apostrophe in any other
/// row is data. A cell can also start inside a field, since spreadsheets in many locales split at semicolons.
/// </summary>
internal static partial class CsvFormulas
{
    private const string CellStart = @"(^|[;\t\r\n])";
    private const string NotNumber = @"(?![+-][0-9.]+\z)";
    private const string FormulaStart = @"[ ""]*[=+\-@]";

    /// <summary>The third cell of an escaped row.</summary>
    public static ReadOnlySpan<byte> Marker => "formula-escaped"u8;

    // Latin-1 has a character for each byte.
    public static bool HasFormula(ReadOnlySpan<byte> field) =>
        field.ContainsAny("=+-@"u8) && Formula().IsMatch(Encoding.Latin1.GetString(field));

    public static byte[] Escape(ReadOnlySpan<byte> field) => Replace(ToEscape(), field, "$1'");

    /// <summary>Restores the key and the value of a marked row, and removes its marker.</summary>
    public static void Unescape(List<byte[]> cells)
    {
        if (cells.Count < 3 || !Marker.SequenceEqual(cells[2])) return;
        cells.RemoveAt(2);
        for (var i = 0; i < 2; i++) cells[i] = Replace(Escaped(), cells[i], "$1");
    }

    private static byte[] Replace(Regex pattern, ReadOnlySpan<byte> field, string replacement) =>
        Encoding.Latin1.GetBytes(pattern.Replace(Encoding.Latin1.GetString(field), replacement));

    [GeneratedRegex(CellStart + NotNumber + FormulaStart)]
    private static partial Regex Formula();

    [GeneratedRegex($"{CellStart}(?='|{NotNumber}{FormulaStart})")]
    private static partial Regex ToEscape();

    [GeneratedRegex(CellStart + "'")]
    private static partial Regex Escaped();
}
