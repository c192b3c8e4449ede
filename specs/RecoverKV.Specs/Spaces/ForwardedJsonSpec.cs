using System.Net;
using System.Net.Sockets;
using System.Text;
using RecoverKV.Client;
using RecoverKV.Server.Etcd;
using RecoverKV.Specs.Etcd;

namespace RecoverKV.Specs.Spaces;

/// <summary>etcd's JSON gateway at a node that has no replica of the key space.</summary>
public sealed class ForwardedJsonSpec
{
    [Fact]
    public async Task Every_path_answers_as_at_the_replica_and_a_caller_that_leaves_gives_up_its_place()
    {
        await using var pool = await TestPool.StartAsync(2);
        var port = Ports.Next(2);
        var client = await pool.CreateAsync("a", 1, port);
        var owner = pool.Nodes.IndexOf(pool[(await pool.NodesOfAsync("a"))[0]]);
        using EtcdClient direct = new(port + owner), forwarding = new(port + 1 - owner);
        await Task.WhenAll(direct.WaitUntilReadyAsync(), forwarding.WaitUntilReadyAsync());
        string[] waiting = ["lock/lock", "election/campaign"];

        foreach (var path in new EtcdApi(pool.Nodes[0].Server.Store, null, default).Methods.SelectMany(m => m.Paths))
        {
            // An empty request would wait, or make the second one fail.
            var body = waiting.Contains(path) || path is "watch" or "election/observe" or "kv/compaction" ? "{" : "{}";
            Assert.Equal((path, await PostAsync(direct, path, body)), (path, await PostAsync(forwarding, path, body)));
        }

        foreach (var path in waiting)
        {
            Assert.Equal(HttpStatusCode.OK, await PostAsync(forwarding, path, await RequestAsync()));
            using var second = new TcpClient();
            await second.ConnectAsync(IPAddress.Loopback, port + 1 - owner);
            var body = await RequestAsync();
            await second.Client.SendAsync(Encoding.ASCII.GetBytes(
                $"POST /v3/{path} HTTP/1.1\r\nHost: x\r\nContent-Length: {body.Length}\r\n\r\n{body}"));
            await UntilContendersAsync(2);

            second.Client.Shutdown(SocketShutdown.Send);

            await UntilContendersAsync(1);
            await client.DeleteAsync(KeyRange.All);
        }

        async Task<string> RequestAsync() => $$"""{"name": "bA==", "lease": "{{await direct.GrantAsync(600)}}"}""";

        Task UntilContendersAsync(int count) =>
            Poll.UntilAsync(() => client.RangeAsync(KeyRange.All), found => found.Items.Count == count);
    }

    private static async Task<HttpStatusCode> PostAsync(EtcdClient etcd, string path, string body)
    {
        using var response = await etcd.Http.PostAsync($"/v3/{path}", new StringContent(body));
        return response.StatusCode;
    }
}
