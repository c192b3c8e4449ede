using System.Diagnostics;

namespace RecoverKV.Specs.Etcd;

/// <summary>Python's etcd3 library on three node processes. The checks are in <c>python_etcd3.py</c>.</summary>
[Trait(Tier.Name, Tier.Full)]
public sealed class PythonEtcd3Spec
{
    [ProgramFact("/usr/lib/python3/dist-packages/etcd3/client.py", "apt-get install python3-etcd3")]
    public async Task Puts_a_watch_a_lease_and_a_lock_survive_the_death_of_each_node()
    {
        await using var cluster = await EtcdCluster.StartAsync();
        var script = Path.Combine(AppContext.BaseDirectory, "Etcd", "python_etcd3.py");
        string[] arguments = ["480", "/usr/bin/python3", script, .. cluster.Ports.Select(port => $"{port}")];
        using var python = Process.Start(new ProcessStartInfo("timeout", arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        var errors = python.StandardError.ReadToEndAsync();
        try
        {
            await CheckAsync();
            await cluster.KillEachAsync(CheckAsync);
            python.StandardInput.Close();
            await ExpectAsync("passed");
        }
        finally
        {
            python.Kill(entireProcessTree: true);
        }

        async Task CheckAsync()
        {
            await python.StandardInput.WriteLineAsync();
            await ExpectAsync("ok");
        }

        async Task ExpectAsync(string expected) =>
            Assert.Equal(expected, await python.StandardOutput.ReadLineAsync() ?? throw new IOException(await errors));
    }
}
