using System.Globalization;
using RecoverKV.Client;

namespace RecoverKV.Chaos.Recipes;

/// <summary>A snapshot that a process has seen.</summary>
internal sealed record ViewReport(int Process, long Revision, string Contents, bool IsCurrent = true);

/// <summary>Checks the leaders and the views against the complete history of the applications' prefix.</summary>
internal static class RecipesCheck
{
    public const string Unparsable = "bad";

    public static string Describe(IEnumerable<string> pairs) => string.Join(' ', pairs.Order(StringComparer.Ordinal));

    public static IEnumerable<string> Leaders(IEnumerable<WatchEvent> history)
    {
        (long Token, string? Leader) last = default;
        foreach (var write in history.GroupBy(change => change.Revision))
        {
            if (write.FirstOrDefault(change => change.Key == RecipesProcess.Token).Text is not { } text) continue;
            var token = long.Parse(text, CultureInfo.InvariantCulture);
            var leader = write.Single(change => change.Key == RecipesProcess.Leader).Text;
            if (token > last.Token) last = (token, leader);
            else if ((token, leader) != last)
                yield return $"{leader} wrote revision {write.Key} with token {token}, "
                    + $"after {last.Leader} with {last.Token}";
        }
    }

    public static IEnumerable<string> Views(IEnumerable<WatchEvent> history, IReadOnlyCollection<ViewReport> reports)
    {
        var latest = new Dictionary<int, long>();
        foreach (var (process, revision, _, _) in reports)
        {
            if (revision < latest.GetValueOrDefault(process))
                yield return $"{process} went back from revision {latest[process]} to {revision}";
            latest[process] = revision;
        }

        var (changes, store) = (new Queue<WatchEvent>(history), new Dictionary<Key, string>());
        foreach (var (process, revision, contents, _) in reports.OrderBy(report => report.Revision))
        {
            for (; changes.TryPeek(out var change) && change.Revision <= revision; changes.Dequeue())
            {
                if (change.Kind == WatchEventKind.Put) store[change.Key] = $"{change.Key}={change.Text}";
                else store.Remove(change.Key);
            }

            if (Describe(store.Values) is var expected && contents != expected)
                yield return $"{process} saw [{contents}] at revision {revision}; expected [{expected}]";
        }
    }
}
