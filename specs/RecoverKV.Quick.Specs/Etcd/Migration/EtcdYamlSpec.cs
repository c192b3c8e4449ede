using RecoverKV.Actors.Configuration;
using RecoverKV.Host;
using RecoverKV.Host.Deployment;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Etcd.Migration;

/// <summary><c>init --from-etcd</c> reads YAML as etcd 3.4 and 3.5 do, or refuses it.</summary>
public sealed class EtcdYamlSpec : IDisposable
{
    // CLIENT opens the block of the clients' port, with its certificate and key.
    private const string Member = """
        name: a
        listen-peer-urls: https://10.0.0.1:2380
        listen-client-urls: https://10.0.0.1:2379
        advertise-client-urls: https://10.0.0.1:2379
        peer-transport-security: &a {trusted-ca-file: /a, client-cert-auth: true}
        """;

    private const string OtherCa = "x-tls: &b {trusted-ca-file: /b}\n";

    private readonly TemporaryFolder _folder = new();

    private string Cluster => _folder.File("cluster");

    public void Dispose() => _folder.Dispose();

    [LinuxTheory]
    [InlineData("CLIENT <<: *a}", "/a")]
    [InlineData("CLIENT !!merge '<<': *a}", "/a")]
    [InlineData("CLIENT <<: {<<: *a}}", "/a")]
    [InlineData("CLIENT <<: *a, trusted-ca-file: /b}", "/b")]
    [InlineData($"{OtherCa}CLIENT <<: [*a, *b]}}", "/a")]
    [InlineData($"{OtherCa}CLIENT <<: [*b, *a]}}", "/b")]
    [InlineData($"{OtherCa}CLIENT <<: *a, <<: *b}}", "/b")]
    [InlineData("x: &a {trusted-ca-file: /b, client-cert-auth: y}\nCLIENT <<: *a}", "/b")]
    [InlineData("<<: {CLIENT <<: *a}}", "/a")]
    [InlineData("x: &b {<<: *a, cert-file: /c, key-file: /k}\nclient-transport-security: *b", "/a")]
    [InlineData("Client-Transport-Security: {Cert-File: /c, KEY-FILE: /k, <<: *a}", "/a")]
    [InlineData("CLIENT Trusted-CA-File: /b, client-cert-auth: on}\n---\n", "/b")]
    public async Task Clients_need_a_certificate_of_the_CA_that_etcd_takes(string lines, string authority)
    {
        var (etcd, _) = await SucceedAsync(lines);

        Assert.True(etcd is { HasCertificateUsers: true, OwnTls.ClientsNeedCertificates: true });
        Assert.Equal(authority, etcd.OwnTls.Authority);
    }

    [LinuxFact]
    public async Task A_merge_overrides_an_earlier_key_with_a_warning()
    {
        var (etcd, warnings) = await SucceedAsync("CLIENT trusted-ca-file: /b, <<: *a}");

        Assert.Equal("/a", etcd.OwnTls!.Authority);
        Assert.Contains("<< at line 6 overrides the trusted-ca-file before it", warnings);
    }

    [LinuxTheory]
    [InlineData("CLIENT}\ntrusted-ca-file: /a", "etcd ignores trusted-ca-file at the top")]
    [InlineData("CLIENT}\n<<: *a", "etcd ignores client-cert-auth at the top")]
    [InlineData("CLIENT}\npeer-trusted-ca-file: /a", "etcd ignores peer-trusted-ca-file at the top")]
    [InlineData("CLIENT}\nconfig-file: /other.yaml", "etcd ignores config-file at the top")]
    [InlineData("CLIENT name: b}", "client-transport-security.name is not kept")]
    [InlineData("CLIENT '<<': *a}", "the block client-transport-security.<< is not read")]
    [InlineData("CLIENT}\nclient-security: *a", "the block client-security is not read")]
    [InlineData("CLIENT}\nitems: [{CLIENT <<: *a}}]", "the block items is not read")]
    [InlineData("CLIENT trusted-ca-file: Null}", "clients need no certificate")]
    [InlineData("<<: {CLIENT <<: *a}}\nCLIENT}", "clients need no certificate")]
    public async Task What_etcd_ignores_has_no_effect_and_gets_a_warning(string lines, string warning)
    {
        var (etcd, warnings) = await SucceedAsync(lines);

        Assert.True(etcd is { HasCertificateUsers: false, OwnTls.ClientsNeedCertificates: false });
        Assert.Contains(warning, warnings);
    }

    [Theory]
    [InlineData("CLIENT <<: ~}", "<< at line 6 takes only mappings")]
    [InlineData("CLIENT <<: [*a, text]}", "<< at line 6 takes only mappings")]
    [InlineData("x: &x {<<: *x}", "*x at line 6 does not follow")]
    [InlineData("CLIENT <<: *b}\nx: &b {}", "*b at line 6 does not follow")]
    [InlineData("CLIENT <<: *a}\nCLIENT}", "client-transport-security is set again at line 7")]
    [InlineData("CLIENT <<: *a, TRUSTED-CA-FILE: /b}", "trusted-ca-file in two spellings")]
    [InlineData("CLIENT tru\u017fted-ca-file: /a}", "is not ASCII")]
    [InlineData("CLIENT trusted-ca-file: !!binary L2E=}", "!!binary")]
    [InlineData("CLIENT}\n---\nCLIENT trusted-ca-file: /a}", "only the first of its documents")]
    [InlineData("CLIENT}\nClientTLSInfo: {CRLFile: /crl}", "cannot keep clienttlsinfo")]
    [InlineData("CLIENT}\nHostWhitelist: {etcd.example: {}}", "cannot keep hostwhitelist")]
    [InlineData("CLIENT}\nCipher-Suites: [TLS_A]", "cannot keep cipher-suites")]
    [InlineData("CLIENT}\n<<: {cipher-suites: [TLS_A]}", "cannot keep cipher-suites")]
    [InlineData("CLIENT crl-file: /crl}", "cannot keep client-transport-security.crl-file")]
    [InlineData("CLIENT trusted_ca_file: /a}", "cannot keep client-transport-security.trusted_ca_file")]
    public async Task What_is_ambiguous_or_cannot_be_kept_is_refused(string lines, string message)
    {
        var run = await InitAsync(MemberWith(lines));

        Assert.Contains(message, run.Error);
        Assert.Equal((ExitCode.Usage, false), (run.Code, Directory.Exists(Cluster)));
    }

    [Fact]
    public async Task Merges_cannot_copy_keys_without_bound()
    {
        var keys = string.Join(',', Enumerable.Range(0, 1000).Select(i => $"k{i}: 1"));

        var run = await InitAsync($"x: &x {{{keys}}}\n<<: [{string.Join(',', Enumerable.Repeat("*x", 1000))}]");

        Assert.Contains("its merges copy more than", run.Error);
    }

    [LinuxFact]
    public async Task A_number_with_a_leading_zero_is_octal()
    {
        await SucceedAsync("CLIENT}\nquota-backend-bytes: 0200000000");

        Assert.Contains($"quota.memory = {32 << 20}B", await ReadNodeAsync());
    }

    [LinuxFact]
    public async Task A_pods_manifest_has_merges_too()
    {
        var run = await InitAsync("""
            kind: Pod
            spec:
              containers:
              - name: etcd
                command: [etcd, --name=a, "--listen-client-urls=https://10.0.0.1:2379", --cert-file=/c, --key-file=/k]
                <<: {args: [--trusted-ca-file=/a], volumeMounts: [{name: pki, mountPath: /}]}
              volumes: [{name: pki, hostPath: {path: /pki}}]
            """);

        Assert.True(run.Code == ExitCode.Done, run.Error);
        Assert.Contains("etcd.authority = \"/pki/a\"", await ReadNodeAsync());
    }

    private static string MemberWith(string lines) =>
        $"{Member}\n{lines.Replace("CLIENT", "client-transport-security: {cert-file: /c, key-file: /k,")}";

    private Task<string> ReadNodeAsync() => File.ReadAllTextAsync(Path.Combine(Cluster, "a", "node.conf"));

    private Task<CommandRun> InitAsync(string text)
    {
        File.WriteAllText(_folder.File("member"), text);
        return CommandRun.OfAsync(["init", Cluster, "--from-etcd", _folder.File("member")]);
    }

    private async Task<(EtcdSettings Etcd, string Warnings)> SucceedAsync(string lines)
    {
        var run = await InitAsync(MemberWith(lines));
        Assert.True(run.Code == ExitCode.Done, run.Error);
        return (ClusterDirectory.Check(await ReadNodeAsync(), "a").Etcd, run.Error);
    }
}
