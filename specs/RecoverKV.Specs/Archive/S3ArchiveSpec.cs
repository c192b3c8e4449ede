using System.Collections.Concurrent;
using System.Diagnostics;
using RecoverKV.Actors.Configuration;
using RecoverKV.Chaos.S3;
using RecoverKV.Client;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Stores;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Archive;

[Trait(Tier.Name, Tier.Slow)]
public sealed class S3ArchiveSpec(S3Server server) : IClassFixture<S3Server>
{
    private const string Program = "weed", Remedy = "install conda-forge's seaweedfs";

    [ProgramFact(Program, Remedy)]
    public async Task Over_1000_objects_pass_a_faulty_proxy_and_a_failover_and_restore_exactly()
    {
        await using var proxy = await FaultyProxy.StartAsync(server);
        using var archive = new TestArchive(proxy.Url);
        proxy.Faults = number => number % 97 == 5 ? (Fault)(1 + number / 97 % 4) : Fault.None;
        await using var cluster = await archive.StartAsync(3, "recoverkv.archive.interval = 1ms");
        List<long> revisions = [];
        for (var clock = Stopwatch.StartNew(); proxy.Uploads < 1050 && clock.Elapsed < 2 * Poll.Limit;)
            revisions.Add((await cluster.Client.PutAsync("k", $"{revisions.Count}")).Revision);

        await (await cluster.WaitUntilReadyAsync()).KillAsync();
        await TestArchive.PutAsync(cluster.Client, "k", "last");

        var list = await archive.ListAsync();
        Assert.InRange((int)list["objects"]!, 1001, 1200);
        Assert.Equal((1, 0), ((int)list["snapshots"]!, list["holes"]!.AsArray().Count));
        Assert.Equal("k\t500\n", await archive.DumpAsync("--revision", $"{revisions[500]}"));
        Assert.Equal("k\tlast\n", await archive.DumpAsync());
    }

    [ProgramFact(Program, Remedy)]
    public async Task A_purge_deletes_only_the_deleted_space()
    {
        await using var proxy = await FaultyProxy.StartAsync(server);
        using var archive = new TestArchive(proxy.Url);
        await using var cluster = await archive.StartAsync();
        foreach (var space in (string[])["a", "ab"])
        {
            await cluster.Client.CreateSpaceAsync(space, new() { QuotaBytes = 16 << 20 });
            await using var client = await RecoverKV.Client.RecoverKvClient.ConnectAsync(
                cluster.Endpoints, new() { Space = space, ConnectTimeout = Poll.Limit });
            await TestArchive.PutAsync(client, "k", space);
        }

        await cluster.Client.DeleteSpaceAsync("a", "a");
        await archive.OutputAsync(
            "archive", "purge", archive.Url, "--space", "a", "--confirm", "a", "--contact", cluster.Endpoints);

        Assert.Equal("[\"ab\"]", (await archive.ListAsync())["otherSpaces"]!.ToJsonString());
        Assert.Equal("k\tab\n", await archive.DumpAsync("--space", "ab"));
    }

    [ProgramFact(Program, Remedy)]
    [Trait(Tier.Name, Tier.Full)]
    public async Task A_bucket_that_refuses_is_full_or_hangs_costs_no_write_and_the_chain_resumes()
    {
        await using var proxy = await FaultyProxy.StartAsync(server);
        using var archive = new TestArchive(proxy.Url);
        // The backlog is read from the journal.
        await using var cluster = await archive.StartAsync(1, "recoverkv.log-memory = 1KiB");
        foreach (var (fault, cause) in
            new[] { (Fault.Refuse, "AccessDenied"), (Fault.Full, "StorageFull"), (Fault.Hang, "") })
        {
            proxy.Faults = _ => fault;
            for (var i = 0; i < 100; i++) await cluster.Client.PutAsync($"{fault}/{i}", "v");
            await TestArchive.UntilAsync(
                cluster.Client, figures => figures.Age?.TotalSeconds >= 2 && (figures.Problem ?? "").Contains(cause));
            var status = (await CommandRun.OfAsync(["status", "--contact", cluster.Endpoints])).Output;
            Assert.Contains(cause, status);
            Assert.DoesNotContain(S3Server.AccessKey, status);

            proxy.Faults = _ => Fault.None;
            await TestArchive.PutAsync(cluster.Client, "resumed", $"{fault}");
            await TestArchive.UntilAsync(cluster.Client, figures => figures.Problem is null);
        }

        Assert.Contains("301 keys", await archive.OutputAsync("archive", "verify", archive.Url, "--all"));
        Assert.Equal(1, (int)(await archive.ListAsync())["snapshots"]!);
    }

    [ProgramFact(Program, Remedy)]
    public async Task An_outage_that_outlasts_the_journal_leaves_a_reported_hole_and_a_new_chain()
    {
        await using var proxy = await FaultyProxy.StartAsync(server);
        using var archive = new TestArchive(proxy.Url);
        await using var cluster = await archive.StartAsync(1, "recoverkv { log-memory = 1KiB, log.keep = 0B }");
        var before = await TestArchive.PutAsync(cluster.Client, "k", "before");

        proxy.Faults = _ => Fault.Refuse;
        for (var i = 0; i < 100; i++) await cluster.Client.PutAsync("k", new string('v', 10_000));
        await cluster.Client.CheckpointAsync("node1");
        await TestArchive.UntilAsync(cluster.Client, figures => figures.Holes == 1);
        proxy.Faults = _ => Fault.None;
        await TestArchive.PutAsync(cluster.Client, "k", "after");

        Assert.Contains("HOLE", await archive.OutputAsync("archive", "list", archive.Url));
        Assert.Equal("k\tbefore\n", await archive.DumpAsync("--revision", $"{before}"));
        Assert.Equal("k\tafter\n", await archive.DumpAsync());
        var inside = await archive.RunAsync("dump", "--from", archive.Url, "--revision", $"{before + 50}");
        Assert.Equal((3, ""), (inside.Code, inside.Output));
        Assert.Contains("is missing", inside.Error);
    }

    [ProgramFact(Program, Remedy)]
    public async Task After_all_processes_and_disks_are_lost_under_load_every_write_older_than_5_s_is_back()
    {
        await using var proxy = await FaultyProxy.StartAsync(server);
        proxy.Faults = FaultyProxy.Unreliable;
        using var archive = new TestArchive(proxy.Url);
        var ports = Ports.Take(3);
        var members = string.Join(',', ports.Select(port => $"\"n{port}@127.0.0.1:{port}\""));
        var nodes = Array.ConvertAll(ports, port =>
        {
            File.WriteAllText(
                archive.Folder.File($"{port}.conf"),
                $"{archive.Settings}recoverkv {{ node = n{port}, members = [{members}], data = \"disks/{port}\" }}");
            return new StartedProgram(archive.Folder.Path, ["node", "--config", $"{port}.conf"]);
        });
        var (clock, acknowledged) = (new Stopwatch(), new ConcurrentDictionary<string, TimeSpan>());
        RecoverKvClient client;
        Task load;
        try
        {
            client = await ConnectAsync(ports[0]);
            await TestArchive.PutAsync(client, "first", "v");
            clock.Start();
            load = Task.WhenAll(Enumerable.Range(0, 4).Select(async writer =>
            {
                for (var i = 0; ; acknowledged[$"{writer}/{i++}"] = clock.Elapsed)
                    await client.PutAsync($"{writer}/{i}", "v");
            }));
            await Task.Delay(TimeSpan.FromSeconds(8));
            clock.Stop();
        }
        finally
        {
            await Task.WhenAll(nodes.Select(node => node.DisposeAsync().AsTask()));
        }

        await client.DisposeAsync();
        await Assert.ThrowsAnyAsync<Exception>(() => load);
        Directory.Delete(archive.Folder.File("disks"), recursive: true);

        await using var restore = new StartedProgram(
            archive.Folder.Path, ["restore", archive.Url, "restored", "--nodes", "node1", .. archive.Options]);
        Assert.Contains("the latest point", await restore.ErrorAsync());
        Assert.Equal(0, await restore.ExitCodeAsync());
        await using var restored = await RecoverKvTestCluster.StartAsync(
            1, $"recoverkv.data = \"{archive.Folder.Path}/restored/node1\"");
        var keys = await restored.Client.ScanAsync(new ScanOptions()).Select(item => $"{item.Key}").ToListAsync();
        var promised = acknowledged.Where(write => clock.Elapsed - write.Value > TimeSpan.FromSeconds(5)).ToList();
        Assert.NotEmpty(promised);
        Assert.Empty(promised.Select(write => write.Key).Except(keys));
    }

    [ProgramFact(Program, Remedy)]
    [Trait(Tier.Name, Tier.Full)]
    public async Task An_endpoint_that_stores_nothing_is_named_and_gives_the_archive_no_age()
    {
        await using var proxy = await FaultyProxy.StartAsync(server);
        using var archive = new TestArchive(proxy.Url);
        proxy.Faults = _ => Fault.WebPage;
        await using var cluster = await RecoverKvTestCluster.StartAsync(1, archive.Settings);
        Assert.Contains("not an S3 API", (await archive.RunAsync("archive", "list", archive.Url)).Error);

        foreach (var (fault, cause) in new[]
        {
            (Fault.WebPage, "200 OK and text/html"), (Fault.NoPage, "404 NotFound and text/html"),
            (Fault.Forget, "has not stored it"),
        })
        {
            proxy.Faults = _ => fault;
            var figures = await TestArchive.UntilAsync(cluster.Client, f => f.Problem?.Contains(cause) == true);
            Assert.Equal((null, 0), (figures.Age, figures.Revision));
        }

        proxy.Faults = _ => Fault.None;
        var kept = await TestArchive.PutAsync(cluster.Client, "k", "kept");
        proxy.Faults = _ => Fault.Forget;
        await cluster.Client.PutAsync("k", "forgotten");
        Assert.Equal(kept, (await TestArchive.UntilAsync(cluster.Client, f => f.Problem is not null)).Revision);
    }

    [ProgramFact(Program, Remedy)]
    public async Task Listings_that_stall_in_their_bodies_hold_no_thread_of_a_node()
    {
        await using var proxy = await FaultyProxy.StartAsync(server);
        using var archive = new TestArchive(proxy.Url);
        proxy.Faults = _ => Fault.Stall;
        var port = Ports.Next();
        await using var node = StartNode(
            archive, port, "", "DOTNET_ThreadPool_ForceMinWorkerThreads=4", "DOTNET_ThreadPool_ForceMaxWorkerThreads=4");
        await using var client = await ConnectAsync(port);

        for (var i = 0; i < 4; i++)
        {
            var create = await CommandRun.OfAsync(
                ["space", "create", $"s{i}", "--quota", "16MiB", "--contact", $"127.0.0.1:{port}"]);
            Assert.True(create.Code == 0, create.Error);
        }

        await Poll.UntilAsync(() => proxy.Requests >= 5);
        await client.PutAsync("k", "during");
        proxy.Faults = _ => Fault.Split;
        await TestArchive.PutAsync(client, "k", "after");
    }

    [ProgramFact(Program, Remedy)]
    public async Task Corrected_shared_files_take_effect_without_a_restart_and_a_command_reads_a_pipe()
    {
        using var archive = new TestArchive($"http://127.0.0.1:{await server.Port}");
        var (port, shared, config) = (Ports.Next(), archive.Folder.File("shared"), archive.Folder.File("config"));
        File.WriteAllText(shared, "[default\n");
        File.WriteAllText(config, "hunter2\n");
        await using var node = StartNode(
            archive, port, "archive.s3.credentials-file = \"\"", $"AWS_SHARED_CREDENTIALS_FILE={shared}");
        await using var client = await ConnectAsync(port);

        var figures = await TestArchive.UntilAsync(client, f => f.Problem?.Contains("config file") == true);
        Assert.DoesNotContain("hunter2", figures.Problem);
        File.Delete(config);
        await TestArchive.UntilAsync(client, f => f.Problem?.Contains("line 1 is not") == true);
        File.WriteAllText(shared, S3Server.Credentials.Replace("]", "] # backups").Replace('=', ':'));
        await TestArchive.PutAsync(client, "k", "v");

        await using var dump = new StartedProgram(
            archive.Folder.Path, ["dump", "--from", archive.Url, .. archive.Options[..^2]],
            "AWS_ACCESS_KEY_ID=", "AWS_SHARED_CREDENTIALS_FILE=/dev/stdin");
        await dump.Input.WriteAsync(S3Server.Credentials);
        dump.Input.Close();
        Assert.Equal("k\tv\n", await dump.OutputAsync());
    }

    [ProgramFact(Program, Remedy)]
    public async Task Credentials_come_from_the_environment_a_file_or_web_identity_and_from_nowhere_else()
    {
        await using var proxy = await FaultyProxy.StartAsync(server);
        using var archive = new TestArchive(proxy.Url);
        var token = archive.Folder.File("token");
        await File.WriteAllTextAsync(token, "header.claims.signature\n");
        await File.WriteAllTextAsync(
            archive.CredentialsFile, S3Server.Credentials.ReplaceLineEndings("\r\n"), System.Text.Encoding.Unicode);

        Assert.Contains("no credentials", (await Assert.ThrowsAsync<ArchiveException>(() => UseAsync())).Message);
        Assert.Equal(0, proxy.Requests);
        await UseAsync(("AWS_ACCESS_KEY_ID", S3Server.AccessKey), ("AWS_SECRET_ACCESS_KEY", S3Server.SecretKey));
        await UseAsync(("AWS_SHARED_CREDENTIALS_FILE", archive.CredentialsFile));
        await UseAsync(
            ("AWS_WEB_IDENTITY_TOKEN_FILE", token), ("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/backup"),
            ("AWS_ENDPOINT_URL_STS", proxy.Url));
        Assert.Equal("header.claims.signature", proxy.WebToken);
        var wrong = await Assert.ThrowsAsync<ArchiveException>(
            () => UseAsync(("AWS_ACCESS_KEY_ID", S3Server.AccessKey), ("AWS_SECRET_ACCESS_KEY", "wrong")));
        Assert.Contains("SignatureDoesNotMatch", wrong.Message);

        async Task UseAsync(params (string Name, string Value)[] variables)
        {
            using var store = new S3Store(
                ArchiveLocation.Parse(archive.Url, "URL", new S3Options { Endpoint = new Uri(proxy.Url) }),
                name => Array.Find(variables, variable => variable.Name == name).Value);
            await store.PutAsync("object", new byte[] { 1, 2 }, default);
            Assert.Equal([1, 2], (await store.GetAsync("object", default))!);
            await store.DeleteAsync("object", default);
            Assert.Null(await store.GetAsync("object", default));
        }
    }

    private static StartedProgram StartNode(TestArchive archive, int port, string settings, params string[] variables)
    {
        File.WriteAllText(
            archive.Folder.File("node.conf"),
            $"{archive.Settings}recoverkv {{ node = a, members = [\"a@127.0.0.1:{port}\"], data = a\n{settings} }}");
        return new StartedProgram(
            archive.Folder.Path, ["node", "--config", "node.conf"], ["AWS_ACCESS_KEY_ID=", .. variables]);
    }

    // A node accepts connections before its cluster has formed.
    private static async Task<RecoverKvClient> ConnectAsync(int port)
    {
        var client = await RecoverKvClient.ConnectAsync(
            $"127.0.0.1:{port}", new RecoverKvClientOptions { ConnectTimeout = Poll.Limit });
        await Poll.UntilAsync(() => client.GetStatusAsync(), status => status.Nodes.All(node => node.IsServing));
        return client;
    }
}
