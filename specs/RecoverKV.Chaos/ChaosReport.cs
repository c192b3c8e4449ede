using System.Globalization;
using System.Text;
using RecoverKV.Chaos.Coordination;
using RecoverKV.Chaos.Etcd;
using RecoverKV.Chaos.Faults;
using RecoverKV.Simulation;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Chaos;

/// <summary>The report of a run, in Markdown.</summary>
internal static class ChaosReport
{
    public static string Text(ChaosOptions options, ChaosResult result)
    {
        var text = new StringBuilder();
        var (title, command) = options.IsOfLocks
            ? ("Locks", $"locks --contenders {options.Contenders}")
            : ($"Chaos, {options.Nodes} nodes{(options.Auth ? ", TLS and users" : options.Tls ? ", TLS" : "")}",
                $"--nodes {options.Nodes}{(options.Auth ? " --auth" : options.Tls ? " --tls" : "")}");
        if (options.Archive) (title, command) = ($"{title}, archive", $"{command} --archive");
        if (options.ShortJournal) (title, command) = ($"{title}, short journal", $"{command} --short-journal");
        if (options.Leases) (title, command) = ($"{title}, read leases", $"{command} --leases");
        text.Append(CultureInfo.InvariantCulture, $"""
            ## {title}

            ```sh
            dotnet run --project specs/RecoverKV.Chaos -c Release -- {command} \
              --minutes {options.Time.TotalMinutes:0.##} --seed {options.Seed}
            ```

            One machine with {Environment.ProcessorCount} cores. Network: {result.Network}.


            """);
        void Row(params string[] cells) => text.Append("| ").AppendJoin(" | ", cells).Append(" |\n");
        string Number(long n) => n.ToString("N0", CultureInfo.InvariantCulture);
        long Count(Outcome outcome) => result.History.Count(h => h.Outcome == outcome);
        long Applied(bool writes) =>
            result.History.Count(h => h.Outcome == Outcome.Applied && h.ToOperation().IsWrite == writes);
        Row("Item", "Result");
        text.Append("|---|---|\n");
        Row("Date", result.Began.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture));
        Row("Build", Reports.Build);
        Row("Outcome", $"**{result.Outcome}**");
        Row("Duration", string.Create(
            CultureInfo.InvariantCulture, $"{result.Took.TotalMinutes:F1} minutes, including start-up and checks"));
        Row(
            "Operations",
            $"{Number(result.History.Count)} by {options.Clients + options.EtcdClients} × {options.Workers} "
            + "client workers");
        Row(
            "Acknowledged writes, failed conditions, reads",
            $"{Number(Applied(writes: true))}, {Number(Count(Outcome.Refused))}, {Number(Applied(writes: false))}");
        Row("Writes with unknown outcome", Number(Count(Outcome.Unknown)));
        if (options.EtcdClients > 0 && EtcdUse.Of(result.History) is var etcd)
        {
            Row(
                "Of these through etcd's API: writes, failed conditions, reads, unknown",
                $"{Number(etcd.Writes)}, {Number(etcd.Refused)}, {Number(etcd.Reads)}, {Number(etcd.Unknown)}");
            Row("Watch events through etcd's API", Number(result.Coordination?.EtcdEvents ?? 0));
            var (reads, exempt) = result.ReadBacks;
            var methods = reads.CountBy(read => read.Method).OrderBy(count => count.Key, StringComparer.Ordinal)
                .Select(count => $"{count.Key.Split('/')[1]} {Number(count.Value)}");
            Row(
                "Responses checked by a serializable read at the same node",
                $"{Number(reads.Count)} ({string.Join(", ", methods)}); {Number(exempt)} more were near a restart");
            if (options.Auth)
            {
                Row(
                    "Users whose puts through etcd's API were among them",
                    Number(reads.Where(read => read.Method == "KV/Put").DistinctBy(read => read.User).Count()));
            }
        }

        if (result.Archive is { } archive) Row("Archive (`--archive`)", archive);
        Row(
            "Linearizability",
            result.Decided
                ? "the search found an order for the whole history"
                : "the search gave up on part of the history; only the uid checks cover that part");
        Row("Digest comparisons between replicas", Number(result.Compared));
        Row("Faults injected", Number(result.Faults.Count));
        if (result.Kinds.Any(kind => kind.IsChange()))
        {
            Row(
                "Nodes added, observers promoted, nodes removed and replaced, and moves of the sequencer",
                string.Join(", ", Enum.GetValues<FaultKind>().Where(kind => kind.IsChange())
                    .Select(kind => Number(result.Faults.Count(fault => fault.Kinds[0] == kind)))));
        }

        Row("Node starts", Number(result.Starts));
        Row("Checkpoints, state transfers", $"{Number(result.Checkpoints)}, {Number(result.Transfers)}");
        Row("Damaged data directories that a node refused and the test removed", Number(result.FoldersMoved));
        if (result.Coordination is { } coordination) RowsOf(options, coordination, Row);
        foreach (var violation in result.Violations)
            Row("Violation", violation.Split('\n')[0].Replace("|", "\\|", StringComparison.Ordinal));

        text.Append(Reports.Titled("Outage and recovery time by fault, in seconds", Outages(result)));
        var absent = Enum.GetValues<FaultKind>().Except(result.Kinds).ToList();
        if (absent.Count > 0 && !options.IsOfLocks)
            text.Append("\nFaults not injected: ").AppendJoin("; ", absent.Select(k => k.Describe())).Append(".\n");
        return text.ToString();
    }

    private static string Outages(ChaosResult result)
    {
        var table = new StringBuilder(
            "| Fault | Count | Writes: median | max | Reads: median | max | Recovery: median | max |\n"
            + "|---|---|---|---|---|---|---|---|\n");
        var stops = ServiceStops.Of(result.Faults, result.History).ToList();
        var groups = stops.GroupBy(s => Describe(s.Fault))
            .OrderBy(g => g.First().Fault.Kinds.Count).ThenBy(g => g.First().Fault.Kinds[0]);
        foreach (var group in groups)
        {
            double[] writes = [.. group.Select(s => s.Writes).Order()], reads = [.. group.Select(s => s.Reads).Order()];
            double[] well = [.. group.Select(s => (s.Fault.Well - s.Fault.Healed) / 1e9).Order()];
            table.Append(CultureInfo.InvariantCulture, $"| {group.Key} | {group.Count():N0} |");
            foreach (var seconds in new[] { writes, reads, well })
                table.Append(CultureInfo.InvariantCulture, $" {At(seconds, 0.5)} | {At(seconds, 1)} |");
            table.Append('\n');
        }

        return table.ToString();
    }

    private static string Describe(FaultRecord fault) => fault.Kinds switch
    {
        [var kind] => kind.Describe(),
        [var kind, _] when kind.IsChange() => $"{kind.Describe()} during a fault",
        _ => "two faults at once",
    };

    private static void RowsOf(ChaosOptions options, CoordinationResult result, Action<string[]> row)
    {
        string Seconds(long nanoseconds) => string.Create(CultureInfo.InvariantCulture, $"{nanoseconds / 1e9:F1} s");
        var watchers = Companions.Watchers + options.EtcdClients;
        row(
        [
            $"Events delivered to {watchers} watchers, watches overtaken by compaction",
            string.Create(CultureInfo.InvariantCulture, $"{result.Events:N0}, {result.Compacted}"),
        ]);
        row(
        [
            "Client leases, longest delay of an expiry",
            string.Create(CultureInfo.InvariantCulture, $"{result.Leases:N0}, {Seconds(result.Latest)}"),
        ]);
        row(
        [
            $"Lock with {options.Contenders} contenders: acquisitions, contenders killed, longest time free",
            string.Create(
                CultureInfo.InvariantCulture, $"{result.Locks:N0}, {result.Killed}, {Seconds(result.LongestFree)}"),
        ]);
    }

    private static string At(double[] sorted, double share) =>
        sorted[(int)Math.Ceiling((sorted.Length - 1) * share)].ToString("F2", CultureInfo.InvariantCulture);
}
