namespace RecoverKV.Chaos.Figures;

/// <summary>The part of a Markdown page that a measurement owns, between two marks.</summary>
internal static class PageSection
{
    /// <summary>Replaces a section, or adds it. Creates the page if it does not exist.</summary>
    /// <exception cref="InvalidDataException">The section has a beginning and no end.</exception>
    public static void Write(string file, string section, string text) =>
        File.WriteAllText(file, Replace(file, section, text));

    /// <summary>Checks that <see cref="Write"/> will succeed, so that a long run does not fail at its end.</summary>
    public static void Check(string file, string section)
    {
        Simulation.ResultsPage.Check(file);
        Replace(file, section, "");
    }

    private static string Replace(string file, string section, string text)
    {
        var page = File.Exists(file) ? File.ReadAllText(file) : "";
        string begin = $"<!-- begin {section} -->\n", end = $"<!-- end {section} -->\n";
        var body = begin + text.TrimEnd() + "\n" + end;
        var from = page.IndexOf(begin, StringComparison.Ordinal);
        if (from < 0) return (page.TrimEnd() + "\n\n" + body).TrimStart();
        var to = page.IndexOf(end, from, StringComparison.Ordinal);
        if (to < 0) throw new InvalidDataException($"the section {section} has no end");
        return page[..from] + body + page[(to + end.Length)..];
    }
}
