using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;
using RecoverKV.Actors.Logs;
using RecoverKV.Chaos.Coordination;
using RecoverKV.Chaos.CrashPoints;
using RecoverKV.Chaos.Etcd;
using RecoverKV.Chaos.Faults;
using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Load;
using RecoverKV.Chaos.Membership;
using RecoverKV.Chaos.Recipes;
using RecoverKV.Chaos.Size;
using RecoverKV.Chaos.Spaces;
using RecoverKV.Simulation;
using RecoverKV.Simulation.Linearizability;
using RecoverKV.Testing;

namespace RecoverKV.Chaos;

/// <summary>Chaos on real processes; <c>--help</c> lists the options.</summary>
internal static partial class Program
{
    private static async Task<int> Main(string[] arguments)
    {
        Network.AcceptOnlyFromAmong("auto", "namespaces", "loopback");
        foreach (var option in new[] { Clients, EtcdClients, Workers, Think, Keys, Count, Runs, Contenders, Stop })
            Check(
                option,
                text => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var n) && n > 0,
                "a whole number from 1 on");
        Check(Nodes, text => text is "3" or "5", "3 or 5");
        Check(
            Minutes,
            text => double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var n)
                && n is > 0 and <= 24 * 60,
            "more than 0 and at most a day");

        var root = new RootCommand("Breaks a cluster of real processes in every way, and checks what its clients saw.")
        {
            Nodes, Minutes, Clients, EtcdClients, Workers, Think, Seed, Network, Tls, Auth, Kinds, Folder,
            Archive, ShortJournal, Leases,
        };
        root.SetAction(RunAsync);
        var check = new Command("check", "Checks the history of an earlier run again.") { File };
        check.SetAction(Check);
        var client = new Command("client")
        {
            Contact, UsesEtcd, Users, HistoryPath, FirstWorker, Workers, Think, ValueBytes, Seed,
        };
        client.Hidden = true;
        client.SetAction((o, _) => LoadProcess.RunAsync(
            o.GetRequiredValue(Contact).Split(','), o.GetValue(UsesEtcd),
            o.GetRequiredValue(Users).Split(',', StringSplitOptions.RemoveEmptyEntries),
            o.GetRequiredValue(HistoryPath),
            o.GetValue(FirstWorker), o.GetValue(Workers), TimeSpan.FromMilliseconds(o.GetValue(Think)),
            o.GetValue(ValueBytes), o.GetValue(Seed)));
        foreach (var (name, act) in new (string, Func<string[], Task<int>>)[]
        {
            ("watch", WatchProcess.RunAsync), ("watch-keys", WatcherProcess.RunAsync),
            ("hold-leases", LeaseProcess.RunAsync), ("hold-lock", LockProcess.RunAsync),
            ("watch-etcd", EtcdWatcherProcess.RunAsync), ("probe", NodeProbe.RunAsync),
            ("use-recipes", RecipesProcess.RunAsync),
        })
        {
            var companion = new Command(name) { Contact };
            companion.Hidden = true;
            companion.SetAction((o, _) => act(o.GetRequiredValue(Contact).Split(',')));
            root.Add(companion);
        }

        var flood = new Command("connection-flood", "Many connections of strangers at every port of a local cluster.")
        {
            Idle, Noisy, Files, Tls
        };
        flood.SetAction(ConnectionFloodAsync);
        root.Add(flood);
        var locks = new Command("locks", "Processes contend for one lock; they and nodes are killed at random.")
        {
            Minutes, Contenders, Seed, Network, Folder,
        };
        locks.SetAction((o, end) => RunAsync(o, ChaosOptions.OfLocks(o.GetValue(Contenders)), end));
        root.Add(locks);
        var recipes = new Command("recipes", "Applications with a leader's job, a live view and a registration.")
        {
            Minutes, Seed, Port,
        };
        recipes.SetAction(RecipesAsync);
        root.Add(recipes);
        var spaces = new Command("spaces", "Key spaces under faults and the operator's procedures.")
        {
            Minutes, Seed, Steps, Archive, NetworkOwner,
        };
        Steps.AcceptOnlyFromAmong(SpacesRun.Steps);
        spaces.SetAction((o, end) => SpacesAsync(o, arguments, end));
        root.Add(spaces);
        var watchers = new Command("watchers", "Watchers under full load: one is stopped, and the sequencer killed.")
        {
            Stop,
        };
        watchers.SetAction(WatchersAsync);
        root.Add(watchers);
        var crashPoints = new Command(
            "crash-points", "kill -9 and full disks at every moment of checkpoints, transfers, backups and restores.")
        {
            Minutes, Seed, Keys, Port, CrashPointsOf,
        };
        crashPoints.SetAction(CrashPointsAsync);
        root.Add(crashPoints);
        var size = new Command("size", "Measures restarts, scans, checkpoints and transfers of a store of many keys.")
        {
            Keys, Runs,
        };
        size.SetAction((o, end) => SizeAsync(o, run => run.SizeAsync(o.GetValue(Runs)), end));
        root.Add(size);
        var overwrites = new Command("overwrites", "Measures data folders and memory while keys are overwritten.")
        {
            Keys, Count,
        };
        overwrites.SetAction((o, end) => SizeAsync(o, run => run.OverwritesAsync(o.GetValue(Count)), end));
        root.Add(overwrites);
        var soak = new Command("soak", "The same by four callers, for a time.") { Keys, Minutes };
        soak.SetAction((o, end) => SizeAsync(o, run => run.SoakAsync(o.GetValue(Minutes)), end));
        root.Add(soak);
        root.Add(S3.S3Command.Create());
        root.Add(Heap.HeapCommand.Create());
        root.Add(check);
        root.Add(client);
        var parsed = root.Parse(arguments);
        if (parsed.Errors.Count > 0) return Wrong(parsed.Errors[0].Message);
        // The processes of a run share one directory.
        if (ErrorReports.Directory is null) ReportedErrors.Collect();
        // Ctrl-C ends the run in good order: processes, namespaces and disks are taken down, the checks are made.
        return await parsed.InvokeAsync(
            new InvocationConfiguration { ProcessTerminationTimeout = TimeSpan.FromMinutes(5) });
    }

    private static Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        if (!TryKinds<FaultKind>(parsed, Kinds, out var kinds)) return Task.FromResult(2);
        var options = new ChaosOptions
        {
            Nodes = parsed.GetValue(Nodes),
            Clients = parsed.GetValue(Clients),
            EtcdClients = parsed.GetValue(EtcdClients),
            Workers = parsed.GetValue(Workers),
            Think = TimeSpan.FromMilliseconds(parsed.GetValue(Think)),
            Tls = parsed.GetValue(Tls) || parsed.GetValue(Auth),
            Auth = parsed.GetValue(Auth),
            Archive = parsed.GetValue(Archive),
            ShortJournal = parsed.GetValue(ShortJournal),
            Leases = parsed.GetValue(Leases),
            Kinds = kinds,
        };
        return RunAsync(parsed, options, cancellation);
    }

    /// <summary>Runs chaos with what the command has of its own, and the options that all such commands
    /// have.</summary>
    private static async Task<int> RunAsync(ParseResult parsed, ChaosOptions own, CancellationToken cancellation)
    {
        var options = own with
        {
            Time = TimeSpan.FromMinutes(parsed.GetValue(Minutes)),
            Seed = parsed.GetValue(Seed),
            Namespaces = parsed.GetValue(Network) switch { "namespaces" => true, "loopback" => false, _ => null },
            Folder = parsed.GetValue(Folder),
        };
        try
        {
            var result = await new ChaosRun(options, Console.Out).RunAsync(cancellation);
            return Report(ChaosReport.Text(options, result), result.Violations, result.Decided, cancellation);
        }
        catch (ChaosException e)
        {
            return Wrong(e.Message);
        }
    }

    private static async Task<int> CrashPointsAsync(ParseResult parsed, CancellationToken cancellation)
    {
        if (!TryKinds<CrashPointKind>(parsed, CrashPointsOf, out var kinds)) return 2;
        var options = new CrashPointsOptions
        {
            Time = TimeSpan.FromMinutes(parsed.GetValue(Minutes)),
            Seed = parsed.GetValue(Seed),
            Keys = parsed.GetValue(Keys),
            Port = parsed.GetValue(Port),
            Kinds = kinds,
        };
        try
        {
            var result = await new CrashPointsRun(options, Console.Out).RunAsync(cancellation);
            return Report(
                CrashPointsReport.Text(options, result), result.Violation is { } violation ? [violation] : [],
                isDecided: true, cancellation);
        }
        catch (ChaosException e)
        {
            return Wrong(e.Message);
        }
    }

    private static async Task<int> WatchersAsync(ParseResult parsed, CancellationToken cancellation)
    {
        try
        {
            var run = new WatchersRun(TimeSpan.FromSeconds(parsed.GetValue(Stop)), Console.Out);
            var (text, violations) = await run.RunAsync(cancellation);
            return Report(text, violations, isDecided: true, cancellation);
        }
        catch (ChaosException e)
        {
            return Wrong(e.Message);
        }
    }

    private static async Task<int> RecipesAsync(ParseResult parsed, CancellationToken cancellation)
    {
        try
        {
            var (text, violations) = await RecipesRun.RunAsync(
                TimeSpan.FromMinutes(parsed.GetValue(Minutes)), parsed.GetValue(Seed), parsed.GetValue(Port),
                Console.Out, cancellation);
            return Report(text, violations, isDecided: true, cancellation);
        }
        catch (ChaosException e)
        {
            return Wrong(e.Message);
        }
    }

    private static async Task<int> SpacesAsync(ParseResult parsed, string[] arguments, CancellationToken cancellation)
    {
        try
        {
            if (parsed.GetValue(NetworkOwner) is not { } owner)
                return await SpacesRun.RunAtClientsAsync([.. arguments, NetworkOwner.Name], cancellation);
            var run = new SpacesRun(
                TimeSpan.FromMinutes(parsed.GetValue(Minutes)), parsed.GetValue(Seed), parsed.GetValue(Steps) ?? [],
                parsed.GetValue(Archive), Console.Out);
            var (text, findings) = await run.RunAsync(owner, cancellation);
            return Report(text, findings.Violations, findings.Outcome.IsDecided, cancellation);
        }
        catch (ChaosException e)
        {
            return Wrong(e.Message);
        }
    }

    /// <summary>Prints the results of a run, and returns its exit code.</summary>
    private static int Report(
        string text, IReadOnlyList<string> violations, bool isDecided, CancellationToken cancellation)
    {
        if (ReportedErrors.Read(ReportedErrors.Files()) is [_, ..] errors)
        {
            violations = [.. violations, .. errors];
            text = WithOutcome(text, "errors were reported");
        }

        var outcome = new RunOutcome(violations.Count, isDecided, cancellation.IsCancellationRequested);
        Console.WriteLine(outcome.IsInterrupted ? WithOutcome(text, outcome.ToString()) : text);
        foreach (var violation in violations) Console.Error.WriteLine("VIOLATION: " + violation);
        return outcome.ExitCode;
    }

    private static string WithOutcome(string report, string outcome) =>
        Regex.Replace(report, @"\| Outcome \|.*", $"| Outcome | **{outcome}** |");

    /// <summary>The kinds that an option names; null: all.</summary>
    private static bool TryKinds<T>(ParseResult parsed, Option<string?> option, out List<T>? kinds)
        where T : struct, Enum
    {
        kinds = null;
        if (parsed.GetValue(option) is not { } names) return true;
        kinds = [];
        foreach (var name in names.Split(',', StringSplitOptions.TrimEntries))
        {
            if (!Enum.TryParse<T>(name, ignoreCase: true, out var kind))
            {
                Wrong($"{option.Name} {name}: there is no such thing. {option.Description}");
                return false;
            }

            kinds.Add(kind);
        }

        return true;
    }

    private static async Task<int> SizeAsync(
        ParseResult parsed, Func<SizeRun, Task<string>> measure, CancellationToken cancellation)
    {
        var keys = parsed.GetValue(Keys);
        try
        {
            var text = await measure(new SizeRun(keys, Console.Out, cancellation));
            return Report(text, [], isDecided: true, cancellation);
        }
        catch (Exception e) when (e is ChaosException or Host.CommandFailedException or Client.RecoverKvException)
        {
            return Wrong(e.Message);
        }
    }

    private static async Task<int> ConnectionFloodAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var tls = parsed.GetValue(Tls);
        try
        {
            var (text, holds) = await new ConnectionFloodRun(
                parsed.GetValue(Idle), parsed.GetValue(Noisy), parsed.GetValue(Files), tls, Console.Out).RunAsync();
            return Report(text, holds ? [] : ["see the table above"], isDecided: true, cancellation);
        }
        catch (ChaosException e)
        {
            return Wrong(e.Message);
        }
    }

    private static int Check(ParseResult parsed)
    {
        try
        {
            var history = HistoryFile.Read(parsed.GetRequiredValue(File));
            var (wrong, verdict, decided) = HistoryChecks.Check(history);
            foreach (var line in wrong) Console.WriteLine(line);
            if (verdict is not null)
            {
                var picture = Path.ChangeExtension(parsed.GetRequiredValue(File), ".svg");
                System.IO.File.WriteAllText(picture, Picture.Of(verdict));
                Console.WriteLine($"drawn in {picture}");
            }

            var outcome = new RunOutcome(wrong.Count, decided);
            Console.WriteLine($"{history.Count} operations: {(outcome.HasPassed ? "linearizable" : outcome)}");
            return outcome.ExitCode;
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            return Wrong(e.Message);
        }
    }

    private static int Wrong(string text)
    {
        Console.Error.WriteLine("recoverkv-chaos: " + text.ReplaceLineEndings(" "));
        return 2;
    }

    private static void Check(Option option, Func<string, bool> isGood, string what) => option.Validators.Add(r =>
    {
        if (r.Tokens.Count > 0 && !isGood(r.Tokens[0].Value)) r.AddError($"{option.Name} is {what}");
    });
}
