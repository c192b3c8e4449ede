using System.Text;
using Akka.Configuration;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Collection;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>When a write counts as stored.</summary>
public enum Durability
{
    /// <summary>It is on the disk: survives a power loss.</summary>
    Full,

    /// <summary>The operating system has it: survives the end of the process.</summary>
    Os,
}

/// <summary>
/// The settings of a node, checked; each is explained in hocon/reference.conf. Made by <see cref="Load"/>.
/// </summary>
public sealed partial record NodeSettings
{
    /// <summary>The name of the actor systems of all nodes: part of their addresses.</summary>
    internal const string SystemName = "recoverkv";

    /// <summary>The variable of the environment with the secret, where the configuration has none.</summary>
    public const string SecretVariable = "RECOVERKV_SECRET";

    /// <summary>Bytes of a message besides keys and values.</summary>
    private const long FrameOverhead = ClientLimits.FrameOverhead;

    /// <summary>Bytes of one request in a batch, besides the request.</summary>
    private const int RequestOverhead = 6;

    private const long MaxBuffer = 64L * 1024 * 1024 * 1024;

    /// <summary>Stands for <see cref="Self"/> in a check of settings that do not say which node this is.</summary>
    internal static readonly Member Unknown = new(new NodeId("unknown"), "localhost", 0);

    /// <summary>This node, as the others reach it.</summary>
    public required Member Self { get; init; }

    /// <summary>The nodes that form a new cluster, in the order that ranks them. For a node that joins a running
    /// cluster, only that node.</summary>
    public required IReadOnlyList<Member> Members { get; init; }

    /// <summary>Full path of the data folder.</summary>
    public required string Data { get; init; }

    /// <summary>When a write counts as stored.</summary>
    public required Durability Durability { get; init; }

    /// <summary>Whether clients may stop and cut nodes.</summary>
    public required bool Chaos { get; init; }

    /// <summary>Clients that know it may do so in any case; empty: none.</summary>
    public required string ChaosSecret { get; init; }

    /// <summary>By which nodes know each other; empty where there is one only, where certificates tell who is one, or
    /// where all are on loopback, which then have one of their user's.</summary>
    public required string Secret { get; init; }

    /// <summary>TLS of its connections.</summary>
    public required TlsSettings Tls { get; init; }

    /// <summary>The endpoint for the clients of the original.</summary>
    public required GrpcSettings Grpc { get; init; }

    /// <summary>How the node finds its cluster and the pool.</summary>
    internal PoolSettings Pool { get; private init; } = null!;

    /// <summary>The remote actor API. <see cref="Load(Config)"/> sets it.</summary>
    internal ActorApiSettings ActorApi { get; private init; } = null!;

    /// <summary>The port for etcd's clients.</summary>
    internal EtcdSettings Etcd { get; private init; } = null!;

    /// <summary>The port for probes, metrics and the console.</summary>
    internal HttpSettings Http { get; private init; } = null!;

    /// <summary>Where metrics are pushed.</summary>
    internal OtlpSettings Otlp { get; private init; } = null!;

    /// <summary>Continuous backup; null if it is off.</summary>
    internal ArchiveSettings? Archive { get; private init; }

    /// <summary>How logins are treated.</summary>
    internal AuthSettings Auth { get; private init; } = AuthSettings.Default;

    /// <summary>The lowest level that is logged, as Akka calls it.</summary>
    public required string LogLevel { get; init; }

    /// <summary>Receives the node's log, from <see cref="LogLevel"/> upwards, instead of standard error. The node calls
    /// it from one background thread and never waits for it. The node does not dispose it.</summary>
    public Microsoft.Extensions.Logging.ILoggerFactory? LoggerFactory { get; init; }

    /// <summary>The format of the log on standard error.</summary>
    internal LogFormat LogFormat { get; private init; }

    /// <summary>The largest message, in bytes.</summary>
    public required int FrameSize { get; init; }

    /// <summary>The host name or address to listen on.</summary>
    public required string BindHost { get; init; }

    /// <summary>The port to listen on.</summary>
    public required int BindPort { get; init; }

    /// <summary>When checkpoints are made.</summary>
    public required CheckpointSettings Checkpoint { get; init; }

    /// <summary>The time between two scans of a replica's files for damage.</summary>
    internal TimeSpan ScanInterval { get; private init; }

    /// <summary>How much data it may have.</summary>
    public required QuotaSettings Quota { get; init; }

    /// <summary>Its memory limit, and the share of each buffer.</summary>
    internal MemoryBudget Memory { get; private init; } = null!;

    /// <summary>The bytes of the longest key and value together.</summary>
    internal int LongestWrite => Protocol.MaxKeyBytes + Protocol.MaxValueBytes;

    internal TimeSpan HistoryTime => Protocol.HistoryTime;

    /// <summary>The maximum size of the key history in memory.</summary>
    internal long HistoryBytes => Protocol.HistoryBytes;

    /// <summary>The maximum size of a replica's history files.</summary>
    internal long HistoryDiskBytes { get; init; }

    /// <summary>The settings of the protocol, complete but for what each start and data folder brings.</summary>
    private ProtocolOptions Protocol { get; init; } = null!;

    private SizeLimits SmallLimits { get; init; } = null!;

    /// <summary>The nodes of <c>recoverkv.members</c>, also for a node that joins.</summary>
    private List<Member> Listed { get; init; } = [];

    /// <summary>Problems of the settings that do not prevent the start.</summary>
    internal IReadOnlyList<string> Warnings { get; private init; } = [];

    /// <summary>What the user set for Akka.</summary>
    public required Config AkkaOverrides { get; init; }

    /// <summary>hocon/reference.conf.</summary>
    public static Config Reference { get; } =
        ConfigurationFactory.FromResource("RecoverKV.Actors.reference.conf", typeof(NodeSettings).Assembly);

    /// <summary>Reads HOCON. Substitutions that name no key of the text are read from the environment.</summary>
    /// <exception cref="InvalidSettingsException">It is not valid HOCON, or a variable is not set.</exception>
    public static Config Parse(string hocon) => Parse(hocon, environment: null);

    /// <summary>Reads HOCON with these variables; null means those of the process.</summary>
    internal static Config Parse(string hocon, Func<string, string?>? environment) =>
        HoconSubstitutions.Parse(hocon, ParseWithAkka, environment ?? Environment.GetEnvironmentVariable);

    /// <summary>Reads and checks a text that is meant for a node alone, like its configuration file.</summary>
    internal static NodeSettings FromText(string hocon)
    {
        var config = Parse(hocon);
        MisplacedSettings.Refuse(hocon, config);
        return Load(config);
    }

    private static Config ParseWithAkka(string hocon)
    {
        try
        {
            return ConfigurationFactory.ParseString(
                hocon,
                static _ =>
                    throw new InvalidSettingsException(
                        "HOCON include statements are not supported. Put all settings in one file."));
        }
        catch (InvalidSettingsException)
        {
            throw;
        }
        // The parser has no exception of its own: a malformed text may end in any.
        catch (Exception e)
        {
            throw new InvalidSettingsException(
                $"The configuration is not valid HOCON: {Short(e.Message)} (write one key per line and enclose blocks "
                + "in braces)", e);
        }
    }

    /// <summary>The parser quotes the text that it does not understand, however long it is.</summary>
    private static string Short(string message)
    {
        const int most = 200;
        return (message.Length > most ? message[..most] + "..." : message).ReplaceLineEndings(" ");
    }

    /// <summary>Checks the settings.</summary>
    /// <exception cref="InvalidSettingsException">One of them is missing, unknown or makes no sense.</exception>
    public static NodeSettings Load(Config config) => LoadOn(GarbageCollector.Machine, config);

    /// <summary>Checks the settings for a machine with this much memory. If <paramref name="report"/> has received a
    /// problem, the result has substitutes, and is only good for finding further problems.</summary>
    internal static NodeSettings LoadOn(long machine, Config config, Action<InvalidSettingsException>? report = null)
    {
        var read = new SettingsReader(config, Reference, report);
        var listed = ReadMembers(read);
        var self = read.Try(() => ReadSelf(read, listed), Unknown);
        var pool = PoolSettings.Read(read, self, listed, config);
        listed = listed.ConvertAll(m => m.Node == self.Node ? self : m);
        List<Member> members = pool.IsJoining ? [self] : listed;
        var bindHost = read.Host("bind.host", orEmpty: true);
        var bindPort = read.Int("bind.port", 0, 65535);
        if (bindHost.Length == 0) bindHost = self.Host;
        var data = read.Try(() => ReadData(read), "");
        var tls = TlsSettings.Read(read, bindHost);
        if (tls.On && self != Unknown) read.Try(() => tls.Load(self.Node.Name), null);
        var frameSize = (int)read.Size("frame-size", ClientLimits.FrameBytesLeast, ClientLimits.FrameBytesMost);
        var (limits, smallLimits) =
            read.Try(() => SizeLimits.Read(read, frameSize), (SizeLimits.Default, SizeLimits.Default));
        var sharers = members.Count(m => m.Host == self.Host);
        var memory = MemoryBudget.Read(read, machine, sharers, frameSize);
        var quota = QuotaSettings.Read(read, sharers, memory);
        var history = Math.Min(
            memory.FitSize(read, "history.keep-bytes", 0, MaxBuffer, memory.Quota / 4)
                ?? memory.Floor(Use.History),
            quota.Memory / 4);
        if (pool.MemoryFactor > 1)
            read.Warn(
                "overbook.memory",
                $"whatever the key spaces reserve, this node has {ByteSize.Down(memory.Quota)} for keys and "
                + "values. Beyond that, it refuses writes or leaves replicas stopped");

        return new NodeSettings
        {
            Self = self,
            Members = members,
            Listed = listed,
            Data = data,
            Durability = read.Choice("durability", new Dictionary<string, Durability>
            {
                ["full"] = Durability.Full,
                ["os"] = Durability.Os,
            }),
            Chaos = read.Choice("chaos", SettingsReader.OnOff),
            ChaosSecret = read.Text("chaos-secret"),
            Secret = read.Try(() => ReadSecret(read, self, pool, tls.On), "invalid"),
            Pool = pool,
            Tls = tls,
            Grpc = GrpcSettings.Read(read, members, tls.On),
            ActorApi = ActorApiSettings.Read(read, self, tls.On, memory),
            Etcd = EtcdSettings.Read(read, members, tls.On),
            Http = HttpSettings.Read(read, tls.On),
            Auth = AuthSettings.Read(read),
            Otlp = OtlpSettings.Read(read),
            Archive = read.Try(() => ArchiveSettings.Read(read, data), null),
            LogLevel = read.Choice(
                "log-level", new[] { "DEBUG", "INFO", "WARNING", "ERROR", "OFF" }.ToDictionary(l => l)),
            LogFormat = read.Choice(
                "log-format",
                new Dictionary<string, LogFormat> { ["text"] = LogFormat.Text, ["json"] = LogFormat.Json }),
            FrameSize = frameSize,
            BindHost = bindHost,
            BindPort = bindPort > 0 ? bindPort : self.Port,
            SmallLimits = smallLimits,
            Protocol = limits.ApplyTo(ReadProtocol(read, [.. members.Select(m => m.Node)], memory), members) with
            {
                Addresses = members.ToDictionary(m => m.Node, m => m.Endpoint),
                IsJoining = pool.IsJoining,
                MemoryQuota = quota.Memory,
                Remedies = quota.Memory == memory.Quota || quota.Memory == memory.Limits.QuotaCap
                    ? Remedies.AtMemoryLimit
                    : Remedies.OfCluster,
                HistoryTime = read.DurationOrUnlimited("history.keep-time", mostHours: 24 * 365),
                HistoryBytes = history,
                HistoryBesideQuota = 2 * history + 2L * Math.Max(frameSize, ClientLimits.FrameBytes),
            },
            Memory = memory,
            Quota = quota,
            HistoryDiskBytes = Math.Sign(history) * read.Size("history.keep-disk", 0, 1024L * 1024 * 1024 * 1024),
            HasAutoQuota = read.IsAuto("quota.memory"),
            Checkpoint = new CheckpointSettings(
                read.Int("checkpoint.writes", 1000, 1_000_000_000),
                read.Size("checkpoint.bytes", 1024 * 1024, 1024L * 1024 * 1024 * 1024)),
            ScanInterval = read.Duration("scan-interval", mostHours: 720),
            AkkaOverrides = config.HasPath("akka") ? config.GetValue("akka").AtKey("akka") : Config.Empty,
            Warnings = read.Warnings,
        };
    }

    /// <summary>What the protocol core is given.</summary>
    /// <param name="incarnation">Of the data folder.</param>
    /// <param name="run">A random number of this run, not 0.</param>
    /// <param name="seed">Any number.</param>
    internal ProtocolOptions ProtocolOptions(Guid incarnation, long run, ulong seed) => Protocol with
    {
        Self = new MemberId(Self.Node, incarnation),
        Run = run,
        Seed = seed,
    };

    /// <summary>These settings in a cluster that has the given set of <see cref="SizeLimits">default
    /// limits</see>.</summary>
    internal NodeSettings WithLimits(bool areSmall) =>
        areSmall ? this with { Protocol = SmallLimits.ApplyTo(Protocol, Members) } : this;

    /// <summary>These settings for a data directory that already belongs to a cluster. If <c>members</c> lists this
    /// node among others, it applies in spite of <c>join</c>. A list of this node alone does not, because it would fit
    /// the directory of any one-node cluster.</summary>
    internal NodeSettings WithExistingData()
    {
        if (!Pool.IsJoining || Listed.Count < 2 || !Listed.Contains(Self)) return this;
        var protocol = Protocol with
        {
            Nodes = [.. Listed.Select(m => m.Node)],
            Addresses = Listed.ToDictionary(m => m.Node, m => m.Endpoint),
            IsJoining = false,
        };
        var limits = new SizeLimits(protocol.MaxKeyBytes, protocol.MaxValueBytes);
        return this with { Members = Listed, Protocol = limits.ApplyTo(protocol, Listed) };
    }

    /// <inheritdoc cref="ProtocolOptions.ForeignContacts"/>
    internal NodeSettings WithForeignContacts(string[] addresses) =>
        this with { Protocol = Protocol with { ForeignContacts = addresses } };

    /// <summary>Creates the log that these settings describe.</summary>
    /// <param name="writeLine">Writes a line to standard error.</param>
    internal NodeLogger CreateLog(Action<string> writeLine) => new(
        Self.Node.Name, LogLevel,
        category => LoggerFactory?.CreateLogger(category) ?? new LineLogger(LogFormat, writeLine));

    private static string ReadSecret(SettingsReader read, Member self, PoolSettings pool, bool tls)
    {
        const int least = 16, most = 1024;
        var secret = read.Text("secret");
        if (secret.Length == 0) secret = Environment.GetEnvironmentVariable(SecretVariable) ?? "";
        // It is not trimmed, because the other nodes may have the same character.
        if (StrayCharacters.Find(secret) is { } stray)
            read.Warn("secret", $"it {stray}, which is part of the secret and must be the same on all nodes");
        var isAlone = !pool.IsJoining && !pool.HasContacts;
        var isLocal = Hosts.IsLoopback(self.Host) && pool.Contacts.All(contact => Hosts.IsLoopback(contact.Host));
        if (secret.Length == 0 && (tls || isAlone || isLocal)) return secret;
        return secret.Length is >= least and <= most
            ? secret
            : throw InvalidSettingsException.Expected(
                "recoverkv.secret", secret.Length == 0 ? "" : $"{secret.Length} characters",
                $"{least} to {most} characters",
                "Use the same random secret on all nodes, either in this setting or in the environment variable "
                + $"{SecretVariable}. Nodes on different machines need either a secret or TLS (recoverkv.tls).");
    }

    private static string ReadData(SettingsReader read)
    {
        // SQLite opens no file whose path has more than 512 bytes; names within the folder take some of them.
        const int most = 450;
        read.RequiredText("data", "the path of this node's data directory");
        var path = read.FullPath("data");
        var bytes = Encoding.UTF8.GetByteCount(path);
        return bytes <= most
            ? path
            : throw InvalidSettingsException.Expected(
                "recoverkv.data", $"{bytes} bytes", $"a full path of at most {most} bytes");
    }

    private static Member ReadSelf(SettingsReader read, List<Member> members)
    {
        var address = read.Text("address");
        var node = read.RequiredText("node", address.Length == 0 ? "this node's id from recoverkv.members" : "an id");
        // Its own entry may be the invalid one.
        if (read.IsRefused("recoverkv.members") && address.Length == 0)
            return members.Find(m => m.Node.Name == node) ?? Unknown;
        if (address.Length == 0)
            return members.Find(m => m.Node.Name == node) ?? throw InvalidSettingsException.Expected(
                "recoverkv.node", SettingsReader.Quote(node),
                $"an id from recoverkv.members ({string.Join(", ", members.Select(m => m.Node))})");
        if (!Member.IsNodeId(node))
            throw InvalidSettingsException.Expected(
                "recoverkv.node", SettingsReader.Quote(node), "up to 32 letters, digits, - and _");
        var (host, port) = PoolSettings.Address("address", address);
        if (host is "0.0.0.0" or "[::]")
            throw InvalidSettingsException.Expected(
                "recoverkv.address", SettingsReader.Quote(address), "an address at which other nodes reach this one",
                "To listen on all interfaces, set recoverkv.bind.host.");
        return members.Find(m => m.Node.Name != node && m.IsAt(host, port)) is { } other
            ? throw InvalidSettingsException.Expected(
                "recoverkv.address", $"that of {other}", "an address that no other node of recoverkv.members has")
            : new Member(new NodeId(node), host, port);
    }

    private static List<Member> ReadMembers(SettingsReader read)
    {
        const string path = "recoverkv.members", right = "a list of \"id@host:port\"";
        const string entry = "entries like \"id@host:port\" (id: up to 32 letters, digits, - and _; host: a name, an "
            + "IPv4 address, or an IPv6 address in brackets)";
        var members = new List<Member>();
        foreach (var member in read.Members("members", right, entry))
        {
            if (members.Any(m => m.Node == member.Node))
                read.Refuse(InvalidSettingsException.Expected(
                    path, $"{member.Node} twice", "unique ids"));
            else if (members.FirstOrDefault(member.IsWhere) is { } other)
                read.Refuse(InvalidSettingsException.Expected(
                    path, $"{member.Host}:{member.Port} twice",
                    $"different addresses for {other.Node} and {member.Node}"));
            else members.Add(member);
        }

        var count = $"1 to {RosterEditor.MaxNodes} nodes (3 or 5 are recommended)";
        if (members.Count == 0 && read.Text("address").Length == 0)
            read.Refuse(InvalidSettingsException.Expected(
                path, "0", count, "A node that joins a running cluster sets recoverkv.address instead."));
        if (members.Count > RosterEditor.MaxNodes)
            read.Refuse(InvalidSettingsException.Expected(path, $"{members.Count}", count));
        return members;
    }

    // The settings for the long times keep their meaning for those who have set them.
    private static TimeSpan Briefly(SettingsReader read, string path, TimeSpan least, params string[] longer) =>
        read.Text(path).ToLowerInvariant() switch
        {
            "auto" => longer.Any(read.IsSet) ? TimeSpan.Zero : Times.Max(TimeSpan.FromMilliseconds(100), least),
            "off" or "false" or "no" => TimeSpan.Zero,
            _ => read.Duration(path, alternative: ", auto, or off"),
        };

    private static ProtocolOptions ReadProtocol(SettingsReader read, NodeId[] nodes, MemoryBudget memory)
    {
        var frameSize = memory.FrameSize;
        var requests = read.Int("batch.requests", 1, Batch.MostRequests);
        var mostBatch = frameSize - FrameOverhead;
        var batchBytes = (int)read.Size("batch.bytes", 1, Math.Max(1, mostBatch - (long)RequestOverhead * requests));
        var fetchBytes = (int)read.Size("fetch.bytes", 1, mostBatch);
        var catchUp = memory.Cap(Use.CatchUp);
        long? Buffer(string path, long least) => memory.FitSize(read, path, least, MaxBuffer, memory.MaxBuffer);
        var options = new ProtocolOptions
        {
            Self = default,
            Nodes = nodes,
            FrameSize = frameSize,
            Run = 0,
            Seed = 0,
            Lease = read.Duration("lease"),
            HeartbeatInterval = read.Duration("heartbeat-interval"),
            SilenceLimit = read.Duration("silence-limit"),
            ToleratedDelay = read.Duration("tolerated-delay"),
            ShortLease = Briefly(read, "read-lease", TimeSpan.Zero, "lease"),
            ReadsByMajority = read.Choice(
                "read-mode", new Dictionary<string, bool> { ["lease"] = false, ["majority"] = true }),
            DropAfter = Briefly(read, "drop-after", 3 * read.Duration("tolerated-delay"), "lease", "silence-limit"),
            ElectionRankDelay = read.Duration("election-rank-delay"),
            ElectionJitter = read.Duration("election-jitter"),
            CampaignTimeout = read.Duration("campaign-timeout"),
            MaxWriteBytes = memory.MaxWrite < frameSize ? memory.MaxWrite : long.MaxValue,
            ResendInterval = read.Duration("resend-interval"),
            FetchTimeout = read.Duration("fetch-timeout"),
            BatchRequests = requests,
            BatchBytes = batchBytes,
            BatchesInFlight = memory.FitCount(read, "batch.in-flight", 64, catchUp / batchBytes),
            WaitingRequests = memory.FitCount(read, "waiting.requests", 1_000_000, memory.MaxRequests),
            WaitingBytes = Buffer("waiting.bytes", 1024) ?? memory.Cap(Use.WaitingWrites),
            SmallWriteBytes = 1024,
            WaitingReads = read.Int("waiting.reads", 1, 1_000_000),
            WaitingReadBytes = Buffer("waiting.read-bytes", 1024) ?? memory.Cap(Use.WaitingReads),
            FetchEntries = read.Int("fetch.entries", 1, Batch.MostRequests),
            FetchBytes = fetchBytes,
            FetchesInFlight = memory.FitCount(read, "fetch.in-flight", 64, catchUp / fetchBytes),
            ServesAlone = read.Choice(
                "on-partition", new Dictionary<string, bool> { ["consistent"] = false, ["available"] = true }),
            LogBytesInMemory = Buffer("log-memory", 0) ?? memory.Cap(Use.Log),
            CatchUpBytes = catchUp,
            WatchBytes = memory.Cap(Use.Watches),
            ResultBytes = memory.Cap(Use.Results),
            LogBytesKept = read.Size("log.keep", 0, MaxBuffer),
            AnswerBytes = frameSize / 2,
            MaxTransactionOperations = read.Int("limits.transaction", 1, 1024),
        };
        CheckDurations(read, options);
        FailOverWarnings.Add(read, options);
        return options;
    }

    private static void CheckDurations(SettingsReader read, ProtocolOptions options)
    {
        if (options.Lease < options.HeartbeatInterval * 3)
            read.Refuse(InvalidSettingsException.Expected(
                "recoverkv.lease", SettingsReader.ShowDuration(options.Lease),
                "at least 3 times recoverkv.heartbeat-interval "
                + $"({SettingsReader.ShowDuration(options.HeartbeatInterval)})"));
        if (options.SilenceLimit < options.HeartbeatInterval * 2)
            read.Refuse(InvalidSettingsException.Expected(
                "recoverkv.silence-limit", SettingsReader.ShowDuration(options.SilenceLimit),
                "at least twice recoverkv.heartbeat-interval "
                + $"({SettingsReader.ShowDuration(options.HeartbeatInterval)})"));
    }
}
