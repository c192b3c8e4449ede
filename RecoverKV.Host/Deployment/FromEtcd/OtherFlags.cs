namespace RecoverKV.Host.Deployment.FromEtcd;

/// <summary>Decides on the settings of etcd that have no counterpart.</summary>
internal static class OtherFlags
{
    private const string Unused = "RecoverKV has no such setting";

    // An unknown setting with one of these words in its name may concern security.
    private static readonly string[] SecurityWords =
        ["tls", "ssl", "cert", "ca", "key", "crl", "auth", "cipher", "allowed", "whitelist", "password", "token"];

    /// <summary>Why a setting can be left out; null if it concerns security, and cannot.</summary>
    public static string? WhyHarmless(string name, string value) => (name, value.ToLowerInvariant()) switch
    {
        ("data-dir" or "wal-dir", _) => "the node has its own data directory, and leaves etcd's as it is",
        ("heartbeat-interval" or "election-timeout", _) => "the nodes adapt their timeouts to the network",
        ("initial-cluster-state" or "initial-cluster-token", _) => "`restore` creates the cluster",
        _ when name.StartsWith("peer-", StringComparison.Ordinal)
            || name is "client-cert-file" or "client-key-file" or "experimental-peer-skip-client-san-verification" =>
            "the nodes use mutual TLS, with certificates of their own CA",
        ("cors", _) => "requests from web pages are always refused",
        ("enable-grpc-gateway", _) => "the JSON gateway is always on, with the same access rules",
        ("bcrypt-cost", _) => "new passwords are hashed with PBKDF2",
        ("tls-min-version", "tls1.2") or ("tls-max-version", _) => "the port accepts TLS 1.2 and 1.3",
        ("auth-token", "simple") or ("host-whitelist", "*") or (_, "" or "false") => Unused,
        ("self-signed-cert-validity", _) => Unused,
        _ => name.Split('-').Intersect(SecurityWords).Any() ? null : Unused,
    };
}
