using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using RecoverKV.Actors.Logs;

namespace RecoverKV.Specs.Logs;

/// <summary>Holds the catalogue to the manual, so that an id, a name or a level cannot change unnoticed.</summary>
public sealed partial class LogEventsSpec
{
    private static readonly LogEventType[] All =
        [.. typeof(LogEvents).GetFields().Select(field => (LogEventType)field.GetValue(null)!)];

    [Fact]
    public void The_manual_lists_exactly_the_events_of_the_catalogue()
    {
        var rows = Row().Matches(File.ReadAllText(Path.Combine(Repository.Root, "docs/reference/logs.md")));
        Assert.Equal(
            All.OrderBy(e => e.Id).Select(e => $"| {e.Id} | `{e.Name}` | {LevelOf(e)} |"), rows.Select(r => r.Value));
    }

    [Fact]
    public void Ids_and_names_are_unique()
    {
        Assert.Distinct(All.Select(e => e.Id));
        Assert.Equal(typeof(LogEvents).GetFields().Select(field => field.Name), All.Select(e => e.Name));
    }

    [Fact]
    public void The_node_logs_every_event_of_the_catalogue_and_none_without_an_id()
    {
        string[] projects = ["RecoverKV.Actors", "RecoverKV.Server", "RecoverKV.Host"];
        var source = string.Concat(projects
            .SelectMany(p => Directory.GetFiles(Path.Combine(Repository.Root, p), "*.cs", SearchOption.AllDirectories))
            .Select(File.ReadAllText));
        Assert.All(All, e => Assert.Matches($@"LogEvents\.{e.Name}\b", source));
        Assert.Empty(CallWithoutId().Matches(source).Select(match => match.Value));
    }

    private static string LevelOf(LogEventType type) => type.Level switch
    {
        LogLevel.Information => "INFO",
        LogLevel.None => "any",
        var level => $"{level}".ToUpperInvariant(),
    };

    [GeneratedRegex(@"^\| \d+ \| [^|]+ \| [^|]+ \|", RegexOptions.Multiline)]
    private static partial Regex Row();

    [GeneratedRegex(@"([lL]og|[lL]ogger(\(\))?)\.(Debug|Info|Warning|Error)\(.*")]
    private static partial Regex CallWithoutId();
}
