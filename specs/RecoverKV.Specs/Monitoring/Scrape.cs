using System.Globalization;
using System.Text.RegularExpressions;

namespace RecoverKV.Specs.Monitoring;

/// <summary>A response of <c>/metrics</c>. Names are given without <c>recoverkv_</c>.</summary>
internal sealed partial class Scrape(string text)
{
    public string Text => text;

    /// <summary>The names of the metrics, without the suffixes of a histogram's series.</summary>
    public IEnumerable<string> Names => Declaration().Matches(text).Select(match => match.Groups[1].Value);

    /// <summary>The value of a metric with one series; null if it is absent.</summary>
    public double? this[string name, params string[] labels] =>
        Series(name, labels).Select(series => (double?)series.Value).SingleOrDefault();

    /// <summary>The series of a metric that have these label values. Each is named by all its label values.</summary>
    public Dictionary<string, double> Series(string name, params string[] labels) => (
        from sample in Sample().Matches(text)
        where sample.Groups["name"].Value == name
        let values = sample.Groups["label"].Captures.Select(label => label.Value).ToList()
        where labels.All(values.Contains)
        select (string.Join(' ', values), double.Parse(sample.Groups["value"].Value, CultureInfo.InvariantCulture)))
        .ToDictionary();

    public override string ToString() => text;

    [GeneratedRegex(@"^# TYPE recoverkv_(\w+) ", RegexOptions.Multiline)]
    private static partial Regex Declaration();

    [GeneratedRegex(
        """^recoverkv_(?<name>\w+)(\{(\w+="(?<label>[^"]*)",?)*\})? (?<value>\S+)""", RegexOptions.Multiline)]
    private static partial Regex Sample();
}
