using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Etcd.Auth;

/// <summary>Users and roles through etcd's command-line client, which is also its Go client, on three node processes
/// with TLS.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class EtcdctlAuthSpec
{
    // Each script comes with a pattern for its output. They run in this order.
    private static readonly (string Script, string Expected)[] Scripts =
    [
        ("! etcdctl auth enable", "root user does not exist\n$"),
        ("etcdctl user add root:secret; etcdctl auth enable", "(?s)^User root created\n.*Authentication Enabled\n$"),
        ("""
            log=${ETCDCTL_CACERT%/tls/*}/node1/node.log; expect "to enable authentication" "$log"
            grep -c "Allowed user '$CN' to add the user 'root'" "$log"
            """, "^1\n$"),
        ("! etcdctl put app/a 1; ! etcdctl --user root:wrong get a", "(?s)permission denied\n.*authentication failed"),
        ("""
            root role add app; root role grant-permission app --prefix readwrite app/
            root user add $CN --no-password; root user grant-role $CN app; root user list; etcdctl role get app
            """, @"(?s)\nroot\n.*KV Read:\n\t\[app/, app0\) \(prefix app/\)\nKV Write:"),
        ("""
            for e in ${ETCDCTL_ENDPOINTS//,/ }; do ETCDCTL_ENDPOINTS=$e etcdctl put app/a 1; done
            etcdctl endpoint health 2>&1 | grep -c "is healthy"; ! etcdctl get other; ! etcdctl defrag
            """, "(?s)^OK\nOK\nOK\n3\n.*permission denied\n.*Failed to defragment"),
        ("""
            etcdctl watch app/a --rev 1 > out 2>&1 & expect PUT out
            root role revoke-permission app --prefix app/; wait $! || cat out; ! etcdctl watch app/a
            """, "(?s)canceled by the server\n.*watch was canceled .*etcdserver: permission denied"),
        // The token expires while the command runs, so releasing the lock needs another login. etcdctl gets a new
        // token for its keep-alives in the background, so no node may still have to compute the password's slow hash.
        ("""
            for e in ${ETCDCTL_ENDPOINTS//,/ }; do ETCDCTL_ENDPOINTS=$e root get held; done
            root lock --ttl 60 held sleep 5; root get held --prefix --keys-only
            """, "(?s)^(\\{[^\n]*invalid auth token[^\n]*\n)+$"),
        // The same password again ends the login too. The watch goes on with a new one, and misses nothing.
        ("""
            etcdctl --user root:secret watch w --rev 1 > out & root put w one; expect one out
            echo secret | root user passwd root --interactive=false; root put w two; expect two out; cat out
            """, "Password updated\nOK\nPUT\nw\none\nPUT\nw\ntwo\n$"),
        ("root auth disable; etcdctl put other 1", "^Authentication Disabled\nOK\n$"),
    ];

    [ProgramFact("etcdctl", "apt-get install etcd-client")]
    public async Task Etcdctl_manages_users_acts_as_its_certificate_and_logs_in_again()
    {
        await using var cluster = await EtcdCluster.StartAsync("--tls", "--set", "recoverkv.auth.token-ttl=2s");
        var tls = Path.Combine(cluster.Folder, "data", "tls");
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(tls, "client.pem"));
        var prelude = $$"""
            export ETCDCTL_CACERT='{{tls}}/authority.pem' ETCDCTL_CERT='{{tls}}/client.pem'
            export ETCDCTL_KEY='{{tls}}/client.key' CN='{{Principal.Of(certificate).Name}}'
            root() { etcdctl --user root:secret "$@"; }
            """;
        var endpoints = cluster.Endpoints.Replace("http:", "https:", StringComparison.Ordinal);

        foreach (var (script, expected) in Scripts)
        {
            var output = await EtcdctlSpec.RunAsync(endpoints, $"{prelude}\n{script}");
            Assert.True(Regex.IsMatch(output, expected), $"{script}: {output}");
        }
    }
}
