namespace RecoverKV.PoolSimulation;

/// <summary>Runs seeds. The exit code is 1 if a property is violated, and 2 for a usage error.</summary>
internal static class Program
{
    private static int Main(string[] arguments)
    {
        var evictsEarly = arguments is [.., "--evict-early"];
        switch (evictsEarly ? arguments[..^1] : arguments)
        {
            case ["--trace", var text] when ulong.TryParse(text, out var seed):
                return Math.Sign(new World(seed, Console.Out) { EvictsEarly = evictsEarly }.Run().Violations.Count);
            case ["--seeds", var range] when range.Split("..") is [var from, var to]
                && uint.TryParse(from, out var first) && uint.TryParse(to, out var last) && first <= last:
                return Run(first, last, evictsEarly);
            default:
                Console.Error.WriteLine("expected --seeds FROM..TO or --trace SEED, and optionally --evict-early");
                return 2;
        }
    }

    private static int Run(uint first, uint last, bool evictsEarly)
    {
        var (counts, failures, longest) = (new SortedDictionary<string, int>(StringComparer.Ordinal), 0, 0.0);
        Parallel.For(first, last + 1L, new() { MaxDegreeOfParallelism = Environment.ProcessorCount }, seed =>
        {
            var world = new World((ulong)seed) { EvictsEarly = evictsEarly }.Run();
            lock (counts)
            {
                foreach (var (property, text) in world.Violations)
                    Console.WriteLine($"seed {seed}: {property}: {text}");
                foreach (var mark in world.Marks.Concat(world.Violations.Keys.Select(name => $"violated: {name}")))
                    counts[mark] = counts.GetValueOrDefault(mark) + 1;
                failures += Math.Sign(world.Violations.Count);
                longest = Math.Max(longest, world.Service.Longest);
            }
        });
        foreach (var (mark, count) in counts) Console.WriteLine($"{count,7} {mark}");
        Console.WriteLine($"{last - first + 1} seeds, {failures} failed; the longest outage was {longest} s");
        return failures > 0 ? 1 : 0;
    }
}
