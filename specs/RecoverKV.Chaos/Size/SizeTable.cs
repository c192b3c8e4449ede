using System.Globalization;
using RecoverKV.Chaos.Figures;

namespace RecoverKV.Chaos.Size;

/// <summary>What is measured of a large store, each thing any number of times.</summary>
/// <param name="output">Gets each measure as it comes.</param>
internal sealed class SizeTable(TextWriter output)
{
    private readonly List<(string What, string Form, double Value)> _measures = [];

    public void Add(string what, double value, string form = "0.0")
    {
        _measures.Add((what, form, value));
        output.WriteLine($"{what}: {value.ToString(form, CultureInfo.InvariantCulture)}");
    }

    /// <summary>The section of the results page.</summary>
    public string Text(string title, string arguments) => string.Create(CultureInfo.InvariantCulture, $"""
        ## {title}

        ```sh
        dotnet run --project specs/RecoverKV.Chaos -c Release -- {arguments} --results specs/RESULTS.md
        ```

        {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC. Three nodes with the default settings, and their load, on one machine of
        {Environment.ProcessorCount} cores. Keys of 16 bytes, values of 100; overwrites are of keys in any order.
        Full load is {LargeStore.FullLoad:N0} callers, steady load {LargeStore.Rate:N0} puts a second. In the end all
        replicas were equal, and had one revision for each put.

        | what | median (range) |
        |---|---|
        {string.Join('\n', Rows)}

        """);

    private IEnumerable<string> Rows => _measures.GroupBy(m => (m.What, m.Form), m => m.Value)
        .Select(g => $"| {g.Key.What} | {FigureTable.Spread([.. g.Order()], g.Key.Form)} |");
}
