namespace RecoverKV.Server.Http.WebConsole;

/// <summary>Leaves out the middle of long unchanged text within the lines of a diff, so that it cannot push a change
/// out of view. The start of a line stays, because it names the field.</summary>
internal static class DiffExcerpt
{
    // The characters that stay at each end of unchanged text.
    private const int Context = 80;

    public static DiffLine[] Of(IReadOnlyList<DiffLine> lines)
    {
        DiffLine[] shown = [.. lines];
        // Within a run of changes, the nth removed line is compared with the nth added one.
        var unpaired = new Queue<int>();
        foreach (var (i, line) in lines.Index())
        {
            if (line.Kind is DiffKind.Same or DiffKind.Skipped)
            {
                unpaired.Clear();
                shown[i] = line with { Text = Ends(line.Text) };
            }
            else if (unpaired.TryPeek(out var other) && lines[other].Kind != line.Kind)
            {
                unpaired.Dequeue();
                (shown[other], shown[i]) = (Against(lines[other], line.Text), Against(line, lines[other].Text));
            }
            else unpaired.Enqueue(i);
        }

        return shown;
    }

    private static DiffLine Against(DiffLine line, string other)
    {
        var text = line.Text.AsSpan();
        var (head, tail) = (text.CommonPrefixLength(other), 0);
        while (head + tail < Math.Min(text.Length, other.Length) && text[^(tail + 1)] == other[^(tail + 1)]) tail++;
        return line with { Text = $"{Ends(text[..head])}{text[head..^tail]}{Ends(text[^tail..])}" };
    }

    private static string Ends(ReadOnlySpan<char> text)
    {
        if (text.Length <= 3 * Context) return text.ToString();
        var start = char.IsLowSurrogate(text[Context]) ? Context + 1 : Context;
        var end = text.Length - (char.IsLowSurrogate(text[^Context]) ? Context + 1 : Context);
        return $"{text[..start]}[… {end - start} unchanged characters …]{text[end..]}";
    }
}
