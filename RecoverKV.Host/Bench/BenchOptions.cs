using System.CommandLine;
using System.Globalization;
using RecoverKV.Client;
using RecoverKV.Host.Commands;

namespace RecoverKV.Host.Bench;

/// <summary>What every benchmark is told.</summary>
internal sealed record BenchSettings
{
    /// <summary>The nodes of a given cluster; null: the benchmark starts one.</summary>
    public required IReadOnlyList<string>? Contact { get; init; }

    /// <summary>The time of a call.</summary>
    public required double TimeoutSeconds { get; init; }

    /// <summary>How a given cluster is reached; null: without TLS.</summary>
    public required TlsOptions? Tls { get; init; }

    /// <summary>The benchmark's user in a given cluster.</summary>
    public UserLogin Login { get; init; } = new();

    /// <summary>Whether the nodes of its own have TLS.</summary>
    public required bool WithTls { get; init; }

    /// <summary>The folder in which a temporary one is made.</summary>
    public required string Data { get; init; }

    /// <summary>Settings of the nodes, as KEY=VALUE.</summary>
    public required IReadOnlyList<string> NodeSettings { get; init; }

    /// <summary>How nodes store; null: as they are configured.</summary>
    public required string? Durability { get; init; }

    /// <summary>How long to warm up.</summary>
    public required double WarmUpSeconds { get; init; }

    /// <summary>Where the report goes as JSON; null: nowhere.</summary>
    public required string? Json { get; init; }

    /// <summary>Where the report goes as HTML; null: nowhere.</summary>
    public required string? Html { get; init; }

    /// <summary>How the program was called.</summary>
    public required string CommandLine { get; init; }
}

/// <summary>The options that all benchmarks take.</summary>
internal sealed class BenchOptions
{
    private readonly Option<string> _contact = Contacts.NewOption(
        "Measure the running cluster with these nodes; not for `bench recovery` or --kill. Default: "
        + "$RECOVERKV_CONTACT, or else a temporary three-node cluster.");

    private readonly Option<double> _timeout = Arguments.Seconds(
        "--timeout", 10, "The time limit for each request.");

    private readonly Option<string> _durability = new("--durability")
    {
        Description = "The recoverkv.durability setting of the temporary cluster: full (fsync before acknowledging) or "
            + "os. Default: full.",
        HelpName = "full|os",
    };

    private readonly Option<string?> _data = Arguments.Text(
        "--data", "DIR",
        "Where to create the temporary cluster's data directory, which is deleted afterwards. Default: "
        + "the system's temporary directory.");

    private readonly Option<string[]> _settings = SettingsOption.Create();

    private readonly Option<double> _warmUp = Arguments.Seconds(
        "--warmup", 10, "How long to warm up, on separate keys, before measuring.", min: 0, max: 3600);

    private readonly Option<string> _json = Arguments.NeverEmpty(new Option<string>("--json")
    {
        Description = "Write the report as JSON to FILE. With - or without FILE, print it instead of the table.",
        HelpName = "FILE|-",
        Arity = ArgumentArity.ZeroOrOne,
    });

    private readonly Option<string?> _html = Arguments.Text(
        "--html", DashArguments.FileOrStream,
        "Write the report as a self-contained HTML page with charts. With -, print it instead of the table.");

    private readonly Option<bool> _withTls = new("--tls")
    {
        Description = "Use TLS in the temporary cluster.",
    };

    private readonly TlsArguments _tls;
    private readonly UserArguments _user;
    private readonly bool _warmsUp;

    /// <summary>Adds them to a command.</summary>
    public BenchOptions(Command command, Terminal terminal, bool warmsUp = true)
    {
        _warmsUp = warmsUp;
        _durability.AcceptOnlyFromAmong("full", "os");
        command.With(_contact, _timeout);
        if (warmsUp) command.Add(_warmUp);
        command.With(_durability, _data, _withTls, _settings, _json, _html);
        SpaceOption.AddTo(command);
        _tls = new TlsArguments(command);
        _user = new UserArguments(command, terminal);
    }

    /// <summary>Reads them.</summary>
    /// <param name="parsed">The call.</param>
    /// <param name="own">Set if the benchmark only works with nodes of its own: what needs them.</param>
    /// <exception cref="UsageException">They contradict each other, or a file cannot be written.</exception>
    public BenchSettings Read(ParseResult parsed, string? own = null)
    {
        // A default profile must not turn a benchmark of a temporary cluster into load on a real one.
        var contact = Contacts.Given(parsed, _contact, _tls, anyProfile: false);
        var settings = parsed.GetValue(_settings) ?? [];
        var durability = parsed.GetValue(_durability);
        if (contact is not null && own is not null)
            throw new UsageException(
                $"{own} kills nodes, so it requires a temporary cluster; omit --contact and unset RECOVERKV_CONTACT");
        if (contact is not null
            && (durability is not null || parsed.GetValue(_data) is not null
                || settings.Length > 0 || parsed.GetValue(_withTls)))
            throw new UsageException(
                "--durability, --data, --tls and --set apply only to a temporary cluster; omit --contact and unset "
                + "RECOVERKV_CONTACT");
        if (contact is null) SpaceOption.Refuse(parsed, "a temporary cluster has only the default space");
        if (durability is not null) settings = [.. settings, $"recoverkv.durability={durability}"];
        var json = parsed.GetResult(_json) is { Implicit: false } ? parsed.GetValue(_json) ?? "-" : null;
        var html = parsed.GetValue(_html);
        if (json is not null and not "-") CheckWritable("--json", json);
        if (json == "-" && html == "-") throw new UsageException("--json and --html cannot both use standard output");
        if (html is not null and not "-") CheckWritable("--html", html);
        return new BenchSettings
        {
            Contact = contact,
            TimeoutSeconds = parsed.GetValue(_timeout),
            Tls = contact is null ? null : _tls.Read(parsed),
            Login = contact is null ? _user.Refuse(parsed, "--contact")
                : _user.Read(parsed) with { Space = SpaceOption.Read(parsed) },
            WithTls = parsed.GetValue(_withTls),
            Data = parsed.GetValue(_data) ?? Path.GetTempPath(),
            NodeSettings = settings,
            Durability = durability,
            WarmUpSeconds = _warmsUp ? parsed.GetValue(_warmUp) : 0,
            Json = json,
            Html = html,
            CommandLine = CommandLineOf(parsed),
        };
    }

    /// <summary>A count of operations; its keys must fit the memory.</summary>
    public static Option<int> Count(string name, int defaultValue, string description, int min = 1) =>
        Arguments.Number(name, defaultValue, min, 10_000_000, description);

    /// <summary>How many callers.</summary>
    public static Option<int> Callers(string description) =>
        Arguments.Number("--callers", 256, 1, 100_000, description);

    /// <summary>Bytes of a value.</summary>
    public static Option<int> ValueSize() =>
        Arguments.Number("--value-size", 100, Loads.ValueForm.Shortest, 1024 * 1024, "The value size in bytes.");

    /// <summary>Bytes of a key.</summary>
    public static Option<int> KeySize() =>
        Arguments.Number("--key-size", 16, Loads.KeySpace.ShortestKey, 128, "The key size in bytes.");

    private static string CommandLineOf(ParseResult parsed)
    {
        var words = parsed.Tokens
            .Select(t => t.Value.Contains(' ', StringComparison.Ordinal) ? $"'{t.Value}'" : t.Value);
        return string.Create(CultureInfo.InvariantCulture, $"recoverkv {string.Join(' ', words)}");
    }

    // A run of minutes must not end with nowhere to write what it found.
    private static void CheckWritable(string option, string file)
    {
        try
        {
            using var stream = new FileStream(file, FileMode.OpenOrCreate, FileAccess.Write);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"{option}: {e.Message}");
        }
    }
}
