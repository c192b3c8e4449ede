using System.Text;
using System.Text.Unicode;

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

/// <summary>Compares two values line by line, with Myers's algorithm. If that takes too long, all lines between the
/// first and the last difference are shown as replaced.</summary>
internal static class TextDiff
{
    /// <summary>A longer diff is cut, and ends with a line that says so.</summary>
    public const int MaxLines = 10_000;

    // These bound the search to 2 MB and a fraction of a second.
    private const int MaxEdits = 1000;
    private const long MaxComparedBytes = 256 << 20;
    private const int BytesPerComparison = 32;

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
        var runs = Search(a, b) ?? Replace(a, b);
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

    // reach[d][r] is the most lines of a that can be passed with d edits, of which r are removals.
    private static List<(DiffKind, int)>? Search(Lines a, Lines b)
    {
        var reach = new List<int[]>();
        var budget = MaxComparedBytes;
        for (var d = 0; d <= MaxEdits; d++)
        {
            reach.Add(new int[d + 1]);
            for (var r = 0; r <= d; r++)
            {
                var x = d == 0 ? 0 : Edit(reach[d - 1], r).X;
                var y = x + d - 2 * r;
                for (; x < a.Count && y < b.Count; x++, y++)
                {
                    if ((budget -= BytesPerComparison + Math.Min(a[x].Length, b[y].Length)) < 0) return null;
                    if (!a[x].SequenceEqual(b[y])) break;
                }

                reach[d][r] = x;
                if (x == a.Count && y == b.Count) return Trace(reach, r);
            }
        }

        return null;
    }

    // The better of the two edits that lead to r removals.
    private static (DiffKind Kind, int X) Edit(int[] reach, int r) =>
        r == 0 || r < reach.Length && reach[r - 1] < reach[r]
            ? (DiffKind.Added, reach[r])
            : (DiffKind.Removed, reach[r - 1] + 1);

    private static List<(DiffKind, int)> Trace(List<int[]> reach, int r)
    {
        var runs = new List<(DiffKind, int)>();
        for (var d = reach.Count - 1; d > 0; d--)
        {
            var (kind, x) = Edit(reach[d - 1], r);
            runs.AddRange((DiffKind.Same, reach[d][r] - x), (kind, 1));
            if (kind == DiffKind.Removed) r--;
        }

        runs.Add((DiffKind.Same, reach[0][0]));
        runs.Reverse();
        return runs;
    }

    private static List<(DiffKind, int)> Replace(Lines a, Lines b)
    {
        var (head, tail, most) = (0, 0, Math.Min(a.Count, b.Count));
        while (head < most && a[head].SequenceEqual(b[head])) head++;
        while (head + tail < most && a[a.Count - 1 - tail].SequenceEqual(b[b.Count - 1 - tail])) tail++;
        return
        [
            (DiffKind.Same, head), (DiffKind.Removed, a.Count - head - tail), (DiffKind.Added, b.Count - head - tail),
            (DiffKind.Same, tail),
        ];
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

        public ReadOnlySpan<byte> this[int line] => _text[(line == 0 ? 0 : _ends[line - 1] + 1).._ends[line]];
    }
}
