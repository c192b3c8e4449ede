using RecoverKV.Host.Certificates;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Spaces;

/// <summary>The procedures of security.md on a pool.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SecurityProceduresSpec
{
    [Fact]
    public async Task The_CA_and_all_certificates_are_rotated_and_the_root_password_of_a_space_is_reset()
    {
        string[] nodes = ["node1", "node2"];
        using TestCertificates used = new(nodes), next = new(nodes);
        await using var pool = await TestPool.StartAsync(
            1, 1, node => $"{used.Settings(node)}\nauth.initial-root = client", used.Own.ClientOptions("client"));
        var tenants = await Tenants.CreateAsync(pool, "a:node1,node2", "b:node2");

        await File.AppendAllTextAsync(used.Own.Authority, "\n" + await File.ReadAllTextAsync(next.Own.Authority));
        await pool.RestartAsync(nodes);
        foreach (var name in nodes.Append("client"))
        {
            Replace(folder => folder.Certificate(name));
            Replace(folder => folder.Key(name));
        }

        await tenants.CheckAsync();
        Replace(folder => folder.Authority);
        await pool["node2"].StopAsync();
        var data = pool.DirectoriesOn("node2").Max()!;
        var reset = await CommandRun.OfAsync(["auth", "reset-root", "--data", data], "anew");
        Assert.Equal(0, reset.Code);
        await pool.RestartAsync(nodes);

        await tenants.CheckAsync();
        await Poll.UntilAsync(() => !File.Exists(Path.Combine(data, "reset-root")));
        var root = await pool.ConnectAsync("b", null, pool.Options with { User = "root", Password = "anew" });
        Assert.NotNull((await root.GetAsync("k001")).Text);

        void Replace(Func<CertificateFolder, string> file) => File.Copy(file(next.Own), file(used.Own), true);
    }
}
