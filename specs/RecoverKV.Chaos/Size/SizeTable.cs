using System.Globalization;
using RecoverKV.Simulation;

namespace RecoverKV.Chaos.Size;

/// <summary>The measurements of a large cluster. Each quantity may be measured several times.</summary>
/// <param name="output">Receives each measurement as it is taken.</param>
internal sealed class SizeTable(TextWriter output)
{
    private readonly List<(string What, string Form, double Value)> _measures = [];

    public void Add(string what, double value, string form = "0.0")
    {
        _measures.Add((what, form, value));
        output.WriteLine($"{what}: {value.ToString(form, CultureInfo.InvariantCulture)}");
    }

    /// <summary>The report, as Markdown.</summary>
    public string Text(string title, string arguments) => string.Create(CultureInfo.InvariantCulture, $"""
        ## {title}

        ```sh
        dotnet run --project specs/RecoverKV.Chaos -c Release -- {arguments}
        ```

        Measured on {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC. Build: {Reports.Build}. Three nodes with the default
        settings share one machine with {Environment.ProcessorCount} cores with the load generator. Keys have 16 bytes
        and values 100 bytes; overwrites pick keys in random order. Full load is {LargeStore.FullLoad:N0} callers, and
        steady load is {LargeStore.Rate:N0} puts per second. At the end all replicas were equal and had one revision for
        each put.

        | Measurement | Median (range) |
        |---|---|
        {string.Join('\n', Rows)}

        """);

    private IEnumerable<string> Rows => _measures.GroupBy(m => (m.What, m.Form), m => m.Value)
        .Select(g => $"| {g.Key.What} | {Spread([.. g.Order()], g.Key.Form)} |");

    /// <summary>The median of sorted values, and their range if there are several.</summary>
    private static string Spread(double[] sorted, string form)
    {
        var median = Format((sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2);
        return sorted.Length > 1 ? $"{median} ({Format(sorted[0])} to {Format(sorted[^1])})" : median;

        string Format(double value) => value.ToString(form, CultureInfo.InvariantCulture);
    }
}
