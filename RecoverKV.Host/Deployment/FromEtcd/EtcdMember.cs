using System.Globalization;
using System.Text.RegularExpressions;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Deployment.FromEtcd;

/// <summary>A member of etcd, as the settings of the node that replaces it.</summary>
internal sealed partial class EtcdMember
{
    private const long MiB = 1024 * 1024, DefaultQuota = 2048 * MiB;
    private const string AnyHost = "[::]";
    private const string DefaultClientUrl = "http://localhost:2379", DefaultPeerUrl = "http://localhost:2380";

    private readonly EtcdFlags _flags;

    /// <exception cref="FormatException">A setting is invalid, or concerns security and cannot be kept.</exception>
    public EtcdMember(EtcdFlags flags)
    {
        _flags = flags;
        if (flags.Text("config-file") is { } file)
            throw new FormatException($"etcd takes all its settings from {file}; name that file instead");
        if (flags.Peek("proxy") is "on" or "readonly")
            throw new FormatException("it describes a proxy for etcd's v2 API, which is not a member");
        Cluster = [.. flags.List("initial-cluster").Select(entry => entry.Split('=', 2))
            .Select(parts => (parts[0], ListenUrl.Parse(parts[^1])?.Endpoint))];
        var peers = Urls("initial-advertise-peer-urls") is [_, ..] given
            ? given
            : Urls("listen-peer-urls", DefaultPeerUrl);
        Peer = peers.Where(url => !IsWildcard(url)).OrderBy(url => Hosts.IsLoopback(url.Host)).FirstOrDefault()
            ?? ListenUrl.Parse($"http://{Cluster.Find(one => one.Name == flags.Text("name")).Endpoint}")
            ?? throw flags.Invalid("initial-advertise-peer-urls", "an address at which other machines reach it");
        Name = flags.Text("name") ?? Cluster.Find(one => one.Endpoint == Peer.Endpoint).Name ?? "default";
        Advertised = Urls("advertise-client-urls", DefaultClientUrl);
        AddPorts();
        AddLimits();
        AddCompaction();
        LeaveOutOthers();
    }

    public EtcdFlags Flags => _flags;

    public ListenUrl ClientUrl => ListenUrl.Primary([.. Advertised, ListenUrl.Parse(DefaultClientUrl)!]);

    /// <summary>Whether etcd may have keys outside of its snapshots.</summary>
    public bool HasV2Store => EtcdFlags.Switch(_flags.Peek("enable-v2")) == true;

    /// <summary>Whether the node's member list has https.</summary>
    public bool ListsTls { get; private set; }

    /// <summary>etcd's <c>max-request-bytes</c>; 0 if it is not set.</summary>
    public long RequestBytes { get; private set; }

    public string Name { get; }

    /// <summary>The node keeps this address, which firewalls already admit.</summary>
    public ListenUrl Peer { get; }

    /// <summary>The members that it was started with.</summary>
    public List<(string Name, string? Endpoint)> Cluster { get; }

    public List<ListenUrl> Advertised { get; }

    /// <summary>Whether other machines can connect without a certificate.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Lines of HOCON, below <c>recoverkv</c>.</summary>
    public List<string> Settings { get; } = [];

    /// <summary>The files that the node must be able to read.</summary>
    public List<string> Files { get; } = [];

    public List<(string Setting, string Why, bool IsNoticeable)> Ignored { get; } = [];

    private void LeaveOutOthers()
    {
        // Other programs have a name or a data-dir too, but not these.
        string[] own = ["listen-client-urls", "listen-peer-urls", "initial-advertise-peer-urls", "quota-backend-bytes"];
        var isOfEtcd = _flags.IsOfEtcd || own.Any(name => _flags.Peek(name) != "");
        List<string> refused = [];
        foreach (var (name, value) in _flags.Unread)
        {
            var (effect, why) = OtherFlags.Classify(name, value);
            var isUnknown = effect == FlagEffect.Unknown;
            if (isUnknown && !isOfEtcd)
                throw new FormatException(
                    $"it is not etcd's: it has {name}, and no listen-client-urls; {EtcdFile.Expected}");
            if (isUnknown ? OtherFlags.SuggestsSecurity(name, value) : effect == FlagEffect.Insecure) refused.Add(name);
            else Ignored.Add((name, why, effect != FlagEffect.Harmless && value != ""));
        }

        if (refused is not []) throw OtherFlags.Refusal(refused);
    }

    // In Go, 0.0.0.0 takes IPv6 too. A node on a machine without IPv6 reads [::] as 0.0.0.0.
    private List<ListenUrl> Listeners(string name, string fallback = "") =>
        Urls(name, fallback).ConvertAll(url => IsWildcard(url) ? url with { Host = AnyHost } : url);

    private static bool IsWildcard(ListenUrl url) => Hosts.Bare(url.Host) is "0.0.0.0" or "::";

    private void Set(string key, object value) => Settings.Add(FormattableString.Invariant($"{key} = {value}"));

    private List<ListenUrl> Urls(string name, string fallback = "") =>
    [
        .. _flags.List(name, fallback).Select(
            text => ListenUrl.Parse(text) ?? throw _flags.Invalid(name, $"URLs like {ListenUrl.Expected}")),
    ];

    private static string ListOf(IEnumerable<ListenUrl> urls) => NodeFile.List(urls.Select(url => url.ToString()));

    private void AddPorts()
    {
        var peers = Listeners("listen-peer-urls", $"http://{Peer.Endpoint}")
            .Where(url => !Hosts.IsLoopback(url.Host)).OrderBy(url => url.Port != Peer.Port).ToList();
        if (peers is [var first, ..])
        {
            var hasIPv6 = peers.Append(Peer).Any(url => url.Host.StartsWith('['));
            var host = peers.Count == 1 ? first.Host : hasIPv6 ? AnyHost : "0.0.0.0";
            Set("bind", FormattableString.Invariant($"{{ host = \"{host}\", port = {first.Port} }}"));
        }

        if (_flags.Text("listen-client-urls") is null)
            _flags.Warnings.Add($"there is no listen-client-urls, so the node serves only {DefaultClientUrl}");
        // The first URL gives the member list its scheme.
        var all = Listeners("listen-client-urls", DefaultClientUrl).Concat(Listeners("listen-client-http-urls"))
            .OrderBy(url => !Advertised.Exists(advertised => advertised.Tls == url.Tls)).ToList();
        var listen = all.FindAll(url => IsWildcard(url) || !all.Contains(url with { Host = AnyHost }));
        if (listen is []) throw _flags.Invalid("listen-client-urls", $"URLs like {ListenUrl.Expected}");
        ListsTls = ListenUrl.Primary(listen).Tls;
        var metrics = Listeners("listen-metrics-urls");
        Set("etcd.enabled", "on");
        Set("etcd.listen", ListOf(listen.Distinct()));
        if (metrics is not []) Set("etcd.metrics-listen", ListOf(metrics.Distinct()));
        if (listen.Exists(url => !url.Tls && !Hosts.IsLoopback(url.Host))) Set("auth.passwords-without-tls", "on");
        if (_flags.Number("auth-token-ttl") is > 0 and var seconds) Set("auth.token-ttl", $"{seconds}s");
        IsOpen = listen.Exists(
            url => !Hosts.IsLoopback(url.Host) && (!url.Tls || _flags.Text("trusted-ca-file") is null));
        if (listen.Concat(metrics).Any(url => url.Tls))
        {
            AddCertificates();
            return;
        }

        foreach (var name in (string[])["cert-file", "key-file", "trusted-ca-file", "client-cert-auth", "auto-tls"])
            if (_flags.Text(name) is not null) Ignored.Add((name, "no URL for clients has https", false));
    }

    private void AddCertificates()
    {
        var (certificate, key) = (_flags.File("cert-file"), _flags.File("key-file"));
        var (authority, hasUsers) = (_flags.File("trusted-ca-file"), _flags.IsOn("client-cert-auth"));
        if (certificate is null || key is null)
            throw new FormatException("https needs cert-file and key-file, because RecoverKV cannot keep auto-tls");
        if (hasUsers && authority is null)
            throw new FormatException(
                "client-cert-auth without trusted-ca-file trusts the system's CAs, which RecoverKV does not; name one");
        if (_flags.IsOn("auto-tls")) Ignored.Add(("auto-tls", "cert-file overrides it", false));
        foreach (var (setting, path) in new[] { ("certificate", certificate), ("key", key), ("authority", authority) })
        {
            if (path is null) continue;
            Set($"etcd.{setting}", HoconText.Quote(path));
            Files.Add(path);
        }

        // etcd requires a certificate whenever it has a CA, but takes it for a user only with client-cert-auth.
        if (authority is null) Set("etcd.client-certificates", "optional");
        if (!hasUsers) Set("etcd.certificate-users", "off");
    }

    private void AddLimits()
    {
        var quota = _flags.Number("quota-backend-bytes");
        if (quota > 0) Set("quota.memory", $"{Math.Max(quota, 16 * MiB)}B");
        // In etcd, only the quota bounds the key history.
        Set("history.keep-bytes", $"{(quota > 0 ? Math.Max(quota, 16 * MiB) : DefaultQuota) / 4}B");
        if (quota is < 0 or > DefaultQuota)
            _flags.Warnings.Add("whatever quota-backend-bytes allows, puts fail once keys fill half a node's memory");
        RequestBytes = Math.Max(0, _flags.Number("max-request-bytes"));
        if (SizeLimits.FrameFor(RequestBytes) is null) throw _flags.Invalid("max-request-bytes", "at most 31 MiB");
        if (_flags.Number("max-txn-ops") is not (> 0 and var operations)) return;
        const int most = 1024;
        Set("limits.transaction", Math.Min(operations, most));
        if (operations > most) Ignored.Add(("max-txn-ops", $"a transaction can have at most {most} operations", true));
    }

    private void AddCompaction()
    {
        const string name = "auto-compaction-retention";
        var (mode, retention) = (_flags.Text("auto-compaction-mode") ?? "periodic", _flags.Text(name) ?? "0");
        if (mode is not ("periodic" or "revision"))
            throw _flags.Invalid("auto-compaction-mode", "periodic or revision");
        // A number without a unit means hours.
        var parts = Duration.Match(retention.All(char.IsAsciiDigit) ? $"{retention}h" : retention);
        if (!parts.Success) throw _flags.Invalid(name, "a number of hours, or a duration such as 1h30m");
        var milliseconds = parts.Groups[1].Captures.Zip(parts.Groups[2].Captures).Sum(
            part => double.Parse(part.First.ValueSpan, CultureInfo.InvariantCulture)
                * part.Second.Value switch { "h" => 3_600_000, "m" => 60_000, "s" => 1000, _ => 1 });
        if (mode == "revision" && milliseconds > 0)
            Ignored.Add((name, "history.keep-bytes bounds the key history, so fewer revisions may be kept", true));
        var isPeriodic = mode == "periodic" && milliseconds >= 1 && milliseconds <= 8760 * 3_600_000.0;
        Set("history.keep-time", !isPeriodic ? "unlimited"
            : milliseconds % 1000 == 0 ? $"{(long)milliseconds / 1000}s"
            : $"{(long)milliseconds}ms");
    }

    [GeneratedRegex(@"^(?:([0-9]+(?:\.[0-9]+)?)(h|ms|m|s))+$")]
    private static partial Regex Duration { get; }
}
