namespace RecoverKV.Host.Help;

/// <summary>Finds the command or option that a mistyped one was probably meant to be.</summary>
internal static class Suggestions
{
    /// <summary>The end of an error message, such as "; did you mean get?"; null if no name is close.</summary>
    public static string? For(string typed, IReadOnlyCollection<string> names)
    {
        var closest = Synonym(typed) is { } synonym && names.Contains(synonym)
            ? [synonym]
            : names.GroupBy(name => Score(Plain(typed), Plain(name)))
                .Where(group => group.Key is not null).MinBy(group => group.Key)?.Take(3).ToList();
        return closest is null ? null : $"; did you mean {string.Join(" or ", closest)}?";
    }

    // What other stores call the same thing.
    private static string? Synonym(string typed) => typed switch
    {
        "set" => "put",
        "rm" or "remove" => "delete",
        "ls" or "list" or "keys" => "scan",
        "log" => "history",
        "undo" or "rollback" => "revert",
        "export" => "dump",
        "snapshot" => "backup",
        "endpoint" or "member" => "status",
        "start" or "serve" => "up",
        "timetolive" => "show",
        "version" => "--version",
        "-w" or "--write-out" => "--json",
        "--command-timeout" or "--dial-timeout" => "--timeout",
        "--host" => "--contact",
        _ => null,
    };

    private static string Plain(string name) => name.TrimStart('-').ToUpperInvariant();

    /// <summary>Lower is closer, and an abbreviation ranks between one typo and two; null if unrelated.</summary>
    private static int? Score(string typed, string name)
    {
        var shorter = Math.Min(typed.Length, name.Length);
        if (shorter < 2) return null;
        var allowed = shorter <= 4 ? 1 : 2;
        if (Math.Abs(typed.Length - name.Length) <= allowed && Distance(typed, name) is var edits && edits <= allowed)
            return 2 * edits;
        return shorter >= 3
            && (name.StartsWith(typed, StringComparison.Ordinal) || typed.StartsWith(name, StringComparison.Ordinal))
                ? 3
                : null;
    }

    /// <summary>The number of insertions, deletions, replacements and swaps of neighbors between two texts.</summary>
    private static int Distance(string a, string b)
    {
        var edits = new int[a.Length + 1][];
        for (var i = 0; i <= a.Length; i++)
        {
            edits[i] = new int[b.Length + 1];
            for (var j = 0; j <= b.Length; j++)
            {
                var best = i == 0 || j == 0 ? i + j : Math.Min(
                    edits[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1),
                    Math.Min(edits[i - 1][j], edits[i][j - 1]) + 1);
                if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                    best = Math.Min(best, edits[i - 2][j - 2] + 1);
                edits[i][j] = best;
            }
        }

        return edits[a.Length][b.Length];
    }
}
