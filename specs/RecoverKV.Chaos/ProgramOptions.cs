using System.CommandLine;
using RecoverKV.Chaos.CrashPoints;
using RecoverKV.Chaos.Faults;

namespace RecoverKV.Chaos;

// The options of all commands.
internal static partial class Program
{
    private static readonly Option<int> Nodes = new("--nodes")
    {
        Description = "How many nodes: 3 or 5.",
        DefaultValueFactory = _ => 3
    };

    private static readonly Option<double> Minutes = new("--minutes")
    {
        Description = "How long faults are injected, or the load lasts.",
        DefaultValueFactory = _ => 5
    };

    private static readonly Option<int> Clients = new("--clients")
    {
        Description = "Client processes that use the client library.",
        DefaultValueFactory = _ => 4
    };

    private static readonly Option<int> EtcdClients = new("--etcd-clients")
    {
        Description = "Client processes that use etcd's API through gRPC, and watchers that do.",
        DefaultValueFactory = _ => 2
    };

    private static readonly Option<int> Workers = new("--workers")
    {
        Description = "Logical clients of each; half of them only read.",
        DefaultValueFactory = _ => 4
    };

    private static readonly Option<int> Think = new("--think")
    {
        Description = "Mean time between two operations of one, in milliseconds.",
        DefaultValueFactory = _ => 100
    };

    private static readonly Option<int> Seed = new("--seed")
    {
        Description = "Draws faults and operations.",
        DefaultValueFactory = _ => 1
    };

    private static readonly Option<string> Network = new("--network")
    {
        Description = "namespaces (needs root), loopback, or auto.",
        DefaultValueFactory = _ => "auto"
    };

    private static readonly Option<string?> Kinds = new("--faults")
    {
        Description = "Only these: " + string.Join(", ", Enum.GetNames<FaultKind>())
    };

    private static readonly Option<string[]> Steps = new("--steps")
    {
        Description = "Only these faults and procedures, in this order. Default: all, shuffled.",
        AllowMultipleArgumentsPerToken = true,
    };

    private static readonly Option<int?> NetworkOwner = new("--network-owner") { Hidden = true };

    private static readonly Option<string?> Folder = new("--data")
    {
        Description = "Where data, logs and histories go, and stay."
    };

    private static readonly Option<bool> Tls = new("--tls")
    {
        Description = "Connections are encrypted, and certificates exchanged between faults."
    };

    private static readonly Option<bool> Archive = new("--archive")
    {
        Description = "The cluster archives to S3 through a faulty proxy. Ten random revisions are restored at the end."
    };

    private static readonly Option<bool> ShortJournal = new("--short-journal")
    {
        Description = "Journals are truncated every few seconds, so that faults meet checkpoints and state transfers."
    };

    private static readonly Option<bool> Leases = new("--leases")
    {
        Description = "The nodes have read-mode = lease, and no fault stops their clocks.",
    };

    private static readonly Option<bool> Auth = new("--auth")
    {
        Description = "Authentication is enabled, and each etcd worker is another user. Implies --tls."
    };

    private static readonly Option<int> Contenders = new("--contenders")
    {
        Description = "Processes that contend for one lock.",
        DefaultValueFactory = _ => 16
    };

    private static readonly Option<int> Stop = new("--stop")
    {
        Description = "How long a watcher is stopped, in seconds.",
        DefaultValueFactory = _ => 60
    };

    private static readonly Option<int> Idle = new("--idle")
    {
        Description = "Connections at each port that say nothing.",
        DefaultValueFactory = _ => 5000
    };

    private static readonly Option<int> Noisy = new("--noisy")
    {
        Description = "Connections at each port that send noise.",
        DefaultValueFactory = _ => 500
    };

    private static readonly Option<int> Files = new("--files")
    {
        Description = "File descriptors of each process.",
        DefaultValueFactory = _ => 300
    };

    private static readonly Option<int> Keys = new("--keys")
    {
        Description = "Keys of the store.",
        DefaultValueFactory = _ => new CrashPointsOptions().Keys
    };

    private static readonly Option<int> Count = new("--count")
    {
        Description = "How many overwrites.",
        DefaultValueFactory = _ => 24_000_000
    };

    private static readonly Option<int> Port = new("--port")
    {
        Description = "The first of five ports; 0: any that are free.",
        DefaultValueFactory = _ => 7400
    };

    private static readonly Option<int> Runs = new("--runs")
    {
        Description = "How often each is measured.",
        DefaultValueFactory = _ => 5
    };

    private static readonly Option<string?> CrashPointsOf = new("--kinds")
    {
        Description = "Only these: " + string.Join(", ", Enum.GetNames<CrashPointKind>())
    };

    private static readonly Option<string> Contact = new("--contact") { Required = true };

    private static readonly Option<bool> UsesEtcd = new("--etcd");

    private static readonly Option<string> Users = new("--users") { DefaultValueFactory = _ => "" };

    private static readonly Option<string> HistoryPath = new("--history") { Required = true };

    private static readonly Option<int> ValueBytes = new("--value-bytes") { Required = true };

    private static readonly Option<int> FirstWorker = new("--first-worker") { Required = true };

    private static readonly Argument<string> File = new("HISTORY")
    {
        Description = "A history.json of an earlier run."
    };
}
