using System.Text.Json.Nodes;
using RecoverKV.Chaos.S3;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Archive;

/// <summary>An archive with its key: in a directory, or under a new prefix of an S3 server.</summary>
internal sealed class TestArchive : IDisposable
{
    private readonly string? _endpoint;

    public TestArchive(string? endpoint = null)
    {
        _endpoint = endpoint;
        Url = endpoint is null ? Folder.File("archive") : $"s3://{S3Server.Bucket}/a b/{Guid.NewGuid():N}";
        File.WriteAllText(KeyFile, KeyRing.Generate());
        File.WriteAllText(CredentialsFile, S3Server.Credentials);
    }

    public TemporaryFolder Folder { get; } = new();

    public string Url { get; }

    public string KeyFile => Folder.File("keys");

    public string CredentialsFile => Folder.File("credentials");

    public string Settings => $$"""
        recoverkv.archive {
          url = "{{Url}}", key-file = "{{KeyFile}}"
          s3 { endpoint = "{{_endpoint}}", credentials-file = "{{CredentialsFile}}" }
        }

        """.Replace('\\', '/');

    /// <summary>Waits until the sequencer's figures meet a condition.</summary>
    public static async Task<ArchiveFigures> UntilAsync(RecoverKvClient client, Func<ArchiveFigures, bool> condition) =>
        (await Poll.UntilAsync(
            async () => (await client.GetStatusAsync()).Nodes.FirstOrDefault(n => n.IsSequencer)?.Figures?.Archive,
            figures => figures is not null && condition(figures)))!;

    /// <summary>Puts a key, waits until it is restorable, and returns its revision.</summary>
    public static async Task<long> PutAsync(RecoverKvClient client, string key, string value)
    {
        var revision = (await client.PutAsync(key, value)).Revision;
        await UntilAsync(client, figures => figures.Revision >= revision);
        return revision;
    }

    public async Task<RecoverKvTestCluster> StartAsync(int nodes = 1, string settings = "")
    {
        var cluster = await RecoverKvTestCluster.StartAsync(
            nodes, $"{Settings}recoverkv.archive.interval = 20ms\n{settings}");
        await UntilAsync(cluster.Client, figures => figures.Revision > 0);
        return cluster;
    }

    /// <summary>The objects of one kind in a directory, oldest first.</summary>
    public string[] Files(string kind) =>
        [.. Directory.GetDirectories(Url, kind, SearchOption.AllDirectories).SelectMany(Directory.GetFiles).Order()];

    /// <summary>The options with which a command reads it. The credentials come last.</summary>
    public string[] Options =>
    [
        "--key-file", KeyFile,
        .. _endpoint is null ? [] : new[] { "--s3-endpoint", _endpoint, "--s3-credentials-file", CredentialsFile },
    ];

    public Task<CommandRun> RunAsync(params string[] arguments) => CommandRun.OfAsync([.. arguments, .. Options]);

    public async Task<string> OutputAsync(params string[] arguments)
    {
        var run = await RunAsync(arguments);
        Assert.True(run.Code == 0, run.Error);
        return run.Output;
    }

    public Task<string> DumpAsync(params string[] options) => OutputAsync(["dump", "--from", Url, .. options]);

    public async Task<JsonNode> ListAsync() => JsonNode.Parse(await OutputAsync("archive", "list", Url, "--json"))!;

    /// <summary>Restores one node, and returns the setting with which a test cluster runs it.</summary>
    public async Task<string> RestoreAsync(params string[] options)
    {
        var target = Folder.File($"restored-{Guid.NewGuid():N}");
        await OutputAsync(["restore", Url, target, "--nodes", "node1", .. options]);
        return $"recoverkv.data = \"{target}/node1\"\n".Replace('\\', '/');
    }

    public void Dispose() => Folder.Dispose();
}
