using System.Text;
using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Specs.Client;

/// <summary>Programs that were written for earlier releases of the client compile and behave the same. The form of each
/// call is part of what is checked: do not simplify it.</summary>
public sealed class CompatibilitySpec
{
    private static readonly string Large = new('x', 5000);

    [Fact]
    public async Task A_program_for_release_0_1_0_runs_unchanged()
    {
        await using var cluster = new FakeCluster();
        await using var client = await RecoverKvClient.ConnectAsync(cluster.ContactPoints);

        var (applied, uid, previous) = await client.PutAsync("greeting", "hello");
        Assert.True(applied);
        Assert.Null(previous[0]);
        var second = await client.PutAsync("greeting", "hi"u8.ToArray(), CancellationToken.None);
        Assert.Equal(("hello", uid), (Text(second.Previous[0]), second.Previous[0]!.Uid));
        Assert.True(await client.PutIfAbsentAsync("greeting", "no") is (false, _, [{ Value.Length: 2 }]));
        Assert.Equal("hi", Text((await client.PutIfAbsentAsync("greeting", new byte[1], default)).Previous[0]));
        Assert.Equal(second.Uid, (await client.CompareAndSetAsync("greeting", new byte[1], uid)).Previous[0]!.Uid);
        var swapped = await client.CompareAndSetAsync("greeting", "bye", expectedUid: second.Uid);
        Assert.Equal("hi", Text(swapped.Previous[0]));
        var both = await client.WriteAsync(
            [new(OperationKind.Check, "greeting", default), new(OperationKind.Put, "other", "1"u8.ToArray())]);
        Assert.Equal(["bye", null], both.Previous.Select(Text));
        Assert.Equal("1", Text((await client.DeleteAsync("other")).Previous[0]));

        var found = new List<string>();
        await foreach (var (key, version) in client.ScanAsync(ReadConsistency.Stale))
            found.Add($"{key}={Text(version)}");
        Assert.Equal(["greeting=bye"], found);

        var (_, node, _, port, _, mode, _, leads, _, _, _, _, _, _, _, _, isAlone) =
            (await client.GetStatusAsync()).Nodes[0];
        Assert.Equal(("n1", cluster.Nodes[0].Port, NodeMode.Alive, true, false), (node, port, mode, leads, isAlone));
    }

    [Fact]
    public async Task Every_form_of_a_scan_compiles_and_has_its_consistency()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("k", "v");
        var token = CancellationToken.None;

        await ExpectAsync(
            ReadConsistency.Linearizable, client.ScanAsync(), client.ScanAsync(default), client.ScanAsync(null),
            client.ScanAsync(new()), client.ScanAsync(default, token), client.ScanAsync(cancellationToken: token),
            client.ScanAsync(options: default), client.ScanAsync(consistency: default),
            client.ScanAsync(ReadConsistency.Linearizable));
        await ExpectAsync(
            ReadConsistency.Stale, client.ScanAsync(ReadConsistency.Stale, token),
            client.ScanAsync(consistency: ReadConsistency.Stale, cancellationToken: token),
            client.ScanAsync(new() { Consistency = ReadConsistency.Stale }, token));
        Assert.Throws<ArgumentOutOfRangeException>("consistency", () => client.ScanAsync(ReadConsistency.Available));

        async Task ExpectAsync(ReadConsistency consistency, params IAsyncEnumerable<ScanItem>[] scans)
        {
            foreach (var scan in scans)
            {
                var keys = new List<Key>();
                await foreach (var item in scan) keys.Add(item.Key);
                Assert.Equal("k", Assert.Single(keys));
                var request = cluster.Log.Select(l => l.Message).OfType<ScanRequest>().Last();
                Assert.Equal(consistency, request.Consistency);
            }
        }
    }

    [Fact]
    public void Results_keep_their_shorter_constructors_and_can_still_be_read_from_json()
    {
        Assert.NotNull(typeof(WriteResult).GetConstructor([typeof(bool), typeof(long), typeof(Version[])]));
        Assert.NotNull(typeof(ScanItem).GetConstructor([typeof(Key), typeof(Version)]));
        Assert.Contains(typeof(NodeStatus).GetConstructors(), c => c.GetParameters().Length == 17);
        var version = new Version(default, 3);
        Assert.Equal(new ScanItem("k", version, default), new ScanItem(Key: "k", Version: version));
        Assert.True(new WriteResult(Applied: true, Uid: 7, Previous: []) is (true, 7, [], false, 0));

        var status = new NodeStatus(1, "n", "h", 2, 3, NodeMode.Ready, 4, true, "s", 5, 6, 7, 8, "r", 9, 10, true);
        Assert.True(status is (1, "n", "h", 2, 3, NodeMode.Ready, 4, true, "s", 5, 6, 7, 8, "r", 9, 10, true));
        status = status with { Revision = 11 };
        Assert.Equal(status, JsonSerializer.Deserialize<NodeStatus>(JsonSerializer.Serialize(status)));
        var json = JsonSerializer.Serialize(new WriteResult(true, 7, [], true, 9));
        Assert.True(JsonSerializer.Deserialize<WriteResult>(json) is (true, 7, [], true, 9));
    }

    [Fact]
    public async Task Put_if_absent_returns_the_existing_version_only_on_request()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();

        Assert.True(await client.PutIfAbsentAsync("k", "v", returnPrevious: false) is (true, _, []));
        Assert.True(await client.PutIfAbsentAsync("k", new byte[1], returnPrevious: false) is (false, _, []));
        Assert.Equal("v", Text((await client.PutIfAbsentAsync("k", "w", returnPrevious: true)).Previous[0]));
        Assert.Equal("v", Text((await client.PutIfAbsentAsync("k", new byte[1], returnPrevious: true)).Previous[0]));
    }

    [Fact]
    public async Task Leases_locks_and_puts_with_options_do_not_request_previous_versions()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();

        await using (await client.LockAsync("lock"))
        await using (var lease = await client.GrantLeaseAsync(TimeSpan.FromSeconds(10)))
            Assert.Empty((await client.PutAsync("k", "v", new PutOptions { Lease = lease.Id })).Previous);

        Assert.DoesNotContain(cluster.Requests, r => r.Request.ReturnPrevious);
    }

    [Fact]
    public async Task A_retried_write_returns_a_large_previous_version_from_the_key_history()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        var first = await client.PutAsync("k", Large + 1);
        LoseFirstResponses(cluster);

        var put = await client.PutAsync("k", Large + 2);
        Assert.Equal((Large + 1, first.Uid, false), (Text(put.Previous[0]), put.Previous[0]!.Uid, put.PreviousOmitted));
        Assert.Equal(Large + 2, Text((await client.PutIfAbsentAsync("k", "no")).Previous[0]));
        var check = await client.WriteAsync([new(OperationKind.Check, "k", default)]);
        Assert.Equal(Large + 2, Text(check.Previous[0]));
        var both = await client.WriteAsync(
            [new(OperationKind.Put, "new", new byte[1]), new(OperationKind.Check, "k", default)]);
        Assert.Equal([null, Large + 2], both.Previous.Select(Text));
        Assert.Equal(Large + 2, Text((await client.DeleteAsync("k")).Previous[0]));
        Assert.Equal(6, cluster.Log.Count(l => l.Message is ScanRequest));
    }

    [Fact]
    public async Task Previous_versions_that_cannot_be_recovered_are_reported_as_omitted()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("k", Large);
        LoseFirstResponses(cluster);

        // The response does not tell whether this write created its revision.
        var unclear = await client.WriteAsync(
            [new(OperationKind.Delete, "absent", default), new(OperationKind.Check, "k", default)]);
        Assert.True(unclear is (true, _, [], true, _));

        var retry = cluster.Intercept;
        cluster.Intercept = (node, message, reply) =>
        {
            if (message is not ScanRequest scan) return retry(node, message, reply);
            reply(new ScanReply(scan.Id, ReadStatus.Compacted, [], default, Revision: 3));
            return true;
        };
        Assert.True(await client.PutAsync("k", "small") is (true, _, [], true, _));
    }

    /// <summary>Applies each request twice and sends only the second response, as a client sees it after a
    /// retry.</summary>
    private static void LoseFirstResponses(FakeCluster cluster) => cluster.Intercept = (_, message, _) =>
    {
        foreach (var request in (message as WriteBatch)?.Requests ?? []) cluster.Write(request);
        return false;
    };

    private static string? Text(Version? version) =>
        version is null ? null : Encoding.UTF8.GetString(version.Value.Span);
}
