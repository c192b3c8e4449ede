using System.Text;

namespace RecoverKV.Host.Help;

/// <summary>Lays out paragraphs and two-column tables in 80 columns.</summary>
internal sealed class HelpWriter
{
    private const int Width = 80;

    private readonly StringBuilder _text = new();

    /// <summary>Adds paragraphs that are separated by empty lines. Indented ones are not wrapped.</summary>
    public void Paragraphs(string text)
    {
        foreach (var paragraph in text.ReplaceLineEndings("\n").Split("\n\n"))
        {
            if (_text.Length > 0) _text.Append('\n');
            if (paragraph.StartsWith(' ')) _text.Append(paragraph).Append('\n');
            else Wrap(paragraph, 0);
        }
    }

    /// <summary>Adds a heading and lines that are not wrapped, or nothing if there are no lines.</summary>
    public void Lines(string heading, IReadOnlyList<string> lines)
    {
        if (lines.Count == 0) return;
        Paragraphs($"{heading}:");
        foreach (var line in lines) _text.Append("  ").Append(line).Append('\n');
    }

    /// <summary>Adds a heading and a table, or nothing if there are no rows.</summary>
    /// <param name="heading">The heading, without a colon.</param>
    /// <param name="column">Where the second column starts. A label that reaches it gets a line of its own.</param>
    /// <param name="rows">The rows.</param>
    public void Table(string heading, int column, IReadOnlyList<(string Label, string Text)> rows)
    {
        if (rows.Count == 0) return;
        Paragraphs($"{heading}:");
        foreach (var (label, text) in rows)
        {
            var start = $"  {label}";
            if (start.Length + 2 <= column) _text.Append(start.PadRight(column));
            else _text.Append(start).Append('\n').Append(' ', column);
            Wrap(text, column);
        }
    }

    /// <inheritdoc/>
    public override string ToString() => _text.ToString();

    /// <summary>Continues a line that already has <paramref name="indent"/> characters.</summary>
    private void Wrap(string text, int indent)
    {
        var length = indent;
        foreach (var word in text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries))
        {
            if (length > indent && length + 1 + word.Length > Width)
            {
                _text.Append('\n').Append(' ', indent);
                length = indent;
            }

            var next = length > indent ? $" {word}" : word;
            _text.Append(next);
            length += next.Length;
        }

        _text.Append('\n');
    }
}
