using System.CommandLine;
using System.Globalization;
using RecoverKV.Simulation.Bugs;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Simulation;

/// <summary>The command line of the simulator. Exit codes: 0 if all properties hold, 1 if one is violated, 2 for a
/// usage error.</summary>
internal sealed class CommandLine(TextWriter output, TextWriter error)
{
    private sealed class WrongException(string text) : Exception(text);

    private readonly Option<string?> _seeds = new("--seeds") { Description = "The seeds to run: FROM..TO, or one." };

    private readonly Option<string?> _trace = new("--trace") { Description = "Print every event of this seed." };

    private readonly Option<bool> _mutations = new("--mutations")
    {
        Description = "Inject each common bug, or only that of --bug, on its own, "
            + $"and search up to {MutationSearch.MaxRuns} likely seeds for one that finds it.",
    };

    private readonly Option<string?> _bug = new("--bug")
    {
        Description = "Inject this bug: " + string.Join(", ", Enum.GetNames<InjectedBugs>()[1..]),
    };

    private readonly Option<string?> _inject = new("--inject")
    {
        Description = "Write all bugs into this copy of the source tree, for specs/injected-bugs.sh.",
    };

    private readonly Option<string?> _faults = new("--faults")
    {
        Description = "Enable these faults instead of those that the seed selects: "
            + string.Join(", ", Enum.GetNames<Faults>()),
    };

    private readonly Option<bool> _links = new("--links")
    {
        Description = "With --seeds or --trace: run only the drill with a slow link, for every seed.",
    };

    private readonly Option<string?> _build = new("--build")
    {
        Description = "With --trace: the build id that reported the seed; another build may not reproduce it.",
    };

    private readonly Option<string?> _picture = new("--picture")
    {
        Description = "With --trace: the SVG file in which to draw a history that is not linearizable.",
    };

    private readonly Option<string?> _failures = new("--failures")
    {
        Description = "With --seeds: stop after this many failures. Default: 1."
    };

    private readonly Option<string?> _threads = new("--threads")
    {
        Description =
            "With --seeds or --mutations: the number of parallel simulations. Default: 2, or 1 on a single CPU.",
    };

    public int Run(string[] arguments)
    {
        var root = new RootCommand("Deterministic simulation of a RecoverKV cluster.")
        {
            _seeds, _trace, _mutations, _inject, _bug, _faults, _links, _build, _picture, _failures, _threads,
        };
        root.SetAction(Do);
        var parsed = root.Parse(arguments);
        try
        {
            if (parsed.Errors.Count > 0) throw new WrongException(parsed.Errors[0].Message);
            return parsed.Invoke(new InvocationConfiguration
            {
                Output = output,
                Error = error,
                EnableDefaultExceptionHandler = false,
            });
        }
        catch (Exception e) when (e is WrongException or InvalidDataException or IOException
            or UnauthorizedAccessException)
        {
            error.WriteLine(e.Message.ReplaceLineEndings(" "));
            return 2;
        }
    }

    private int Do(ParseResult options)
    {
        Option[] modes = [_seeds, _trace, _mutations, _inject];
        var mode = modes.Where(m => IsGiven(options, m)).ToList() is [var one]
            ? one
            : throw new WrongException("expected exactly one of --seeds, --trace, --mutations and --inject");
        Option[] fitting = mode == _seeds ? [_bug, _faults, _links, _failures, _threads]
            : mode == _trace ? [_bug, _faults, _links, _build, _picture]
            : mode == _mutations ? [_bug, _threads]
            : [];
        Option[] others = [_bug, _faults, _links, _build, _picture, _failures, _threads];
        if (others.Except(fitting).FirstOrDefault(o => IsGiven(options, o)) is { } unfit)
            throw new WrongException($"{unfit.Name} cannot be combined with {mode.Name}");

        if (mode == _inject)
        {
            BugSource.Inject(options.GetValue(_inject)!);
            return 0;
        }

        var bug = Names<InjectedBugs>(options, _bug);
        if ((mode == _mutations || bug > InjectedBugs.None) && !BugSwitch.Exists)
            throw new WrongException(BugSwitch.Missing);
        if (mode == _mutations) return MutationReport.Run(Threads(options), output, bug) ? 0 : 1;
        var runner = new SeedRunner(
            bug ?? InjectedBugs.None, Names<Faults>(options, _faults), options.GetValue(_links));
        return mode == _trace ? Trace(options, runner) : Seeds(options, runner);
    }

    private int Trace(ParseResult options, SeedRunner runner)
    {
        var text = options.GetValue(_trace);
        if (!TryNumber(text, out var seed)) throw new WrongException($"--trace {text}: expected a whole number");
        if (options.GetValue(_build) is { } build && build != BuildId.Value)
            error.WriteLine($"seed {seed} is from build {build}; this build ({BuildId.Value}) may not reproduce it");
        var violation = runner.Trace(seed, output);
        if (violation?.Verdict is { } verdict && options.GetValue(_picture) is { } file)
            File.WriteAllText(file, Picture.Of(verdict));
        return violation is null ? 0 : 1;
    }

    private int Seeds(ParseResult options, SeedRunner runner)
    {
        var text = options.GetValue(_seeds);
        var parts = (text ?? "").Split("..");
        if (parts.Length > 2 || !TryNumber(parts[0], out var first)
            || !TryNumber(parts[^1], out var last) || first > last)
            throw new WrongException($"--seeds {text}: expected FROM..TO or one seed, as whole numbers");
        var threads = Threads(options);
        // The report's command would not repeat a run with a bug or with chosen faults.
        Action<Totals>? report = IsGiven(options, _bug) || IsGiven(options, _faults) || IsGiven(options, _links)
            ? null
            : totals => output.WriteLine(RunReport.Text(first, last, threads, totals));
        return runner.Run(first, last, threads, Count(options, _failures, 1), output, report) ? 0 : 1;
    }

    private int Threads(ParseResult options) => Count(options, _threads, Math.Min(2, Environment.ProcessorCount));

    private static bool IsGiven(ParseResult options, Option option) => options.GetResult(option) is { Implicit: false };

    private static int Count(ParseResult options, Option<string?> option, int otherwise)
    {
        if (options.GetValue(option) is not { } text) return otherwise;
        return TryNumber(text, out var number) && number is >= 1 and <= int.MaxValue
            ? (int)number
            : throw new WrongException($"{option.Name} {text}: expected a whole number of at least 1");
    }

    private static T? Names<T>(ParseResult options, Option<string?> option)
        where T : struct, Enum
    {
        if (options.GetValue(option) is not { } text) return null;
        // Enum.TryParse would also accept any number, even one that names no value.
        return !text.Any(char.IsAsciiDigit) && Enum.TryParse<T>(text, ignoreCase: true, out var value)
            && (value is Faults || !text.Contains(',', StringComparison.Ordinal))
            ? value
            : throw new WrongException($"{option.Name} {text}: expected {string.Join(", ", Enum.GetNames<T>())}");
    }

    private static bool TryNumber(string? text, out ulong number) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
