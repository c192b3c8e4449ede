using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;
using RecoverKV.Chaos.Heap.Requests;

namespace RecoverKV.Chaos.Heap;

/// <summary><c>heap --seeds 1..200</c>, and <c>heap --requests --seeds 1..24</c></summary>
internal static class HeapCommand
{
    public static Command Create()
    {
        var seeds = new Option<int[]>("--seeds")
        {
            Description = "Seeds and ranges of them, such as 1..200 or 3,17.",
            Required = true,
            Arity = ArgumentArity.ExactlyOne,
            CustomParser = result =>
            {
                var parsed = Parse(result.Tokens[0].Value);
                if (parsed is null) result.AddError("--seeds expects seeds and ranges, such as 1..200 or 3,17");
                return parsed;
            },
        };
        var port = new Option<int>("--port") { Description = "The first of seven ports. Default: any that are free." };
        var noProbe = new Option<bool>("--no-probe") { Description = "For a program without the heap probe: 0.6.0." };
        var noCgroups = new Option<bool>("--no-cgroups") { Description = "Use memory-limit in place of cgroups." };
        var verbose = new Option<bool>("--verbose") { Description = "Print each phase, and the heaps after it." };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only print what the seeds draw." };
        var requests = new Option<bool>("--requests") { Description = "Flood a full node with each method in turn." };
        var methods = new Option<string>("--methods") { Description = "A pattern of their names. Default: all." };
        var seconds = new Option<double>("--seconds")
        {
            Description = "How long each flood lasts before the heap is probed.",
            DefaultValueFactory = _ => 2,
        };
        var command = new Command("heap", "Fills nodes, removes their data, and compares their heap with its account.")
        {
            seeds, port, noProbe, noCgroups, verbose, dryRun, requests, methods, seconds,
        };
        command.SetAction(async (parsed, cancellation) =>
        {
            var options = new HeapOptions(
                !parsed.GetValue(noProbe), !parsed.GetValue(noCgroups), parsed.GetValue(port),
                parsed.GetValue(verbose) ? line => Console.WriteLine($"  {line}") : null);
            var (all, failed) = (parsed.GetRequiredValue(seeds), 0);
            foreach (var seed in all)
            {
                var floods = parsed.GetValue(requests);
                Console.WriteLine($"seed {seed}: {(floods ? (object)new FloodPlan(seed) : new HeapPlan(seed))}");
                if (parsed.GetValue(dryRun)) continue;
                var run = floods ? FloodAsync(seed) : HeapRun.RunAsync(new HeapPlan(seed), options, cancellation);
                if (!await PassesAsync(run, cancellation)) failed++;
                if (cancellation.IsCancellationRequested) return 130;
            }

            if (!parsed.GetValue(dryRun)) Console.WriteLine($"{all.Length} seeds, {failed} failed");
            return failed == 0 ? 0 : 1;

            async Task<HeapResult> FloodAsync(int seed)
            {
                await using var run = new FloodRun(new FloodPlan(seed), options, cancellation);
                var chosen = FloodedMethod.All().Where(it => Regex.IsMatch(it.Name, parsed.GetValue(methods) ?? ""));
                return await run.RunAsync([.. chosen], TimeSpan.FromSeconds(parsed.GetValue(seconds)));
            }
        });
        return command;
    }

    private static async Task<bool> PassesAsync(Task<HeapResult> run, CancellationToken cancellation)
    {
        try
        {
            var (summary, violations) = await run;
            Console.WriteLine($"  {(violations.Count == 0 ? "ok" : "FAILED")}: {summary}");
            foreach (var violation in violations) Console.WriteLine($"  VIOLATION: {violation}");
            return violations.Count == 0;
        }
        catch (Exception e) when (e is ChaosException || cancellation.IsCancellationRequested)
        {
            Console.WriteLine($"  NOT RUN: {e.Message}");
            return false;
        }
    }

    private static int[]? Parse(string text)
    {
        List<int> seeds = [];
        foreach (var ends in text.Split(',').Select(part => part.Split("..", 2)))
        {
            if (Number(ends[0]) is not { } first || Number(ends[^1]) is not { } last || last < first) return null;
            seeds.AddRange(Enumerable.Range(first, last - first + 1));
        }

        return [.. seeds];

        static int? Number(string text) =>
            int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
    }
}
