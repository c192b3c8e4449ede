using System.Text;
using System.Text.Unicode;
using DiffPlex;
using DiffPlex.Chunkers;

namespace RecoverKV.Server;

/// <summary>The role of a line in a diff.</summary>
internal enum DiffKind
{
    Same,
    Removed,
    Added,

    /// <summary>Stands for lines that are left out. Its text says how many.</summary>
    Skipped,
}

/// <summary>A line of a diff, without its newline. The text is not escaped.</summary>
internal readonly record struct DiffLine(DiffKind Kind, string Text);

/// <summary>Compares two values line by line, with DiffPlex. If too many lines lie between the first and the last
/// difference, they are all shown as replaced.</summary>
internal static class TextDiff
{
    /// <summary>A longer diff is cut, and ends with a line that says so.</summary>
    public const int MaxLines = 10_000;

    // In both values together. DiffPlex takes quadratic time, and cannot be cancelled; this keeps it below a second.
    private const int MaxCompared = 20_000;

    /// <summary>Whether a value is UTF-8 without NUL bytes.</summary>
    public static bool IsText(ReadOnlySpan<byte> value) => !value.Contains((byte)0) && Utf8.IsValid(value);

    /// <summary>The changed lines with some context. Empty for equal values, and null unless both are text.</summary>
    public static IReadOnlyList<DiffLine>? Of(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after, int context = 3)
    {
        if (!IsText(before) || !IsText(after)) return null;
        if (before.SequenceEqual(after)) return [];
        // A final newline in only one of the values shows as an empty last line.
        var endAlike = before is [] or [.., (byte)'\n'] && after is [] or [.., (byte)'\n'];
        Lines a = new(before, endAlike), b = new(after, endAlike);
        var runs = Runs(a, b);
        var diff = new List<DiffLine>();
        for (int i = 0, x = 0, y = 0; i < runs.Count; i++)
        {
            var (kind, count) = runs[i];
            var (head, tail) = (i == 0 ? 0 : context, i == runs.Count - 1 ? 0 : context);
            var skipped = kind == DiffKind.Same ? (long)count - head - tail : 0;
            for (var line = 0; line < count; line++)
            {
                if (diff.Count == MaxLines) return [.. diff, new(DiffKind.Skipped, "the rest of the diff is omitted")];
                if (line == head && skipped > 1)
                {
                    diff.Add(new(DiffKind.Skipped, $"{skipped} unchanged lines"));
                    line += (int)skipped - 1;
                }
                else diff.Add(new(kind, Encoding.UTF8.GetString(kind == DiffKind.Added ? b[y + line] : a[x + line])));
            }

            if (kind != DiffKind.Added) x += count;
            if (kind != DiffKind.Removed) y += count;
        }

        return diff;
    }

    private static List<(DiffKind, int)> Runs(Lines a, Lines b)
    {
        var (head, tail, most) = (0, 0, Math.Min(a.Count, b.Count));
        while (head < most && a[head].SequenceEqual(b[head])) head++;
        while (head + tail < most && a[a.Count - 1 - tail].SequenceEqual(b[b.Count - 1 - tail])) tail++;
        var (removed, added) = (a.Count - head - tail, b.Count - head - tail);
        var blocks = removed == 0 || added == 0 || removed + added > MaxCompared
            ? [new(0, removed, 0, added)]
            : Differ.Instance.CreateDiffs(
                a.Text(head, removed), b.Text(head, added), ignoreWhiteSpace: false, ignoreCase: false,
                new CustomFunctionChunker(text => text.Split('\n')[1..])).DiffBlocks;
        var (runs, done) = (new List<(DiffKind, int)>(), 0);
        foreach (var block in blocks)
        {
            var start = head + block.DeleteStartA;
            runs.AddRange(
                (DiffKind.Same, start - done), (DiffKind.Removed, block.DeleteCountA),
                (DiffKind.Added, block.InsertCountB));
            done = start + block.DeleteCountA;
        }

        return [.. runs, (DiffKind.Same, a.Count - done)];
    }

    private readonly ref struct Lines
    {
        private readonly ReadOnlySpan<byte> _text;
        private readonly int[] _ends;

        public Lines(ReadOnlySpan<byte> text, bool withoutLast)
        {
            _text = text;
            _ends = new int[text.Count((byte)'\n') + 1];
            foreach (var line in text.Split((byte)'\n')) _ends[Count++] = line.End.Value;
            if (withoutLast || text.IsEmpty) Count--;
        }

        public int Count { get; }

        public ReadOnlySpan<byte> this[int line] => _text[Start(line).._ends[line]];

        // A newline precedes each line, because DiffPlex would take one empty line for none.
        public string Text(int first, int count) =>
            "\n" + Encoding.UTF8.GetString(_text[Start(first).._ends[first + count - 1]]);

        private int Start(int line) => line == 0 ? 0 : _ends[line - 1] + 1;
    }
}
