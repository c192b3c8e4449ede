using System.Text;
using RecoverKV.Client;
using RecoverKV.Host.Records.Parsers;

namespace RecoverKV.Host.Records.Detection;

/// <summary>A row of a sample.</summary>
/// <param name="Line">The number of its first line.</param>
/// <param name="End">The offset in the sample after its line ending.</param>
/// <param name="Text">The row without its line ending.</param>
/// <param name="Cells">Its cells, or those before the error in a malformed row.</param>
/// <param name="IsMalformed">Whether its quotes are wrong.</param>
internal sealed record TableRow(long Line, int End, ReadOnlyMemory<byte> Text, List<byte[]> Cells, bool IsMalformed)
{
    public bool IsBlank => !IsMalformed && TableParser.IsBlank(Cells);

    /// <summary>The number of cells up to the last one that is not empty.</summary>
    public int Width => Cells.FindLastIndex(cell => cell.Length > 0) + 1;

    /// <summary>Whether it starts with <c>#</c> and a space, or with <c>#</c> if it cannot be a record.</summary>
    public bool IsComment => Text.Span.StartsWith(Cells.Count < 2 ? "#"u8 : "# "u8);

    /// <summary>Whether it has the shape of a title: a comment, or text in the first cell only.</summary>
    public bool CanBeTitle => IsComment || Width <= 1 && !(IsMalformed && Cells.Count > 0);

    /// <summary>The line number and the start of the row, for a message.</summary>
    public string Description => $"line {Line} ({Printable.Quote(Text.Span)})";

    /// <summary>A cell as trimmed text; empty if the row has no such cell.</summary>
    public string Cell(int index) => index < Cells.Count ? Encoding.UTF8.GetString(Cells[index]).Trim() : "";
}
