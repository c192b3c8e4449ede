using System.Diagnostics;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Host.Certificates;

namespace RecoverKV.Specs.Client;

/// <summary>The client does not need the application's threads, and application code does not get its thread.</summary>
public sealed class ThreadPoolSpec
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_kind_of_call_works_and_times_out_while_the_thread_pool_is_blocked(bool withTls)
    {
        using var folder = new TemporaryFolder();
        var files = CertificateFolder.Open(folder.Path);
        files.MakeNode("n1", [], days: 1);
        files.MakeClient("app", days: 1);
        await using var cluster = new FakeCluster
        {
            Tls = withTls ? Credentials.Load(files.Authority, files.Certificate("n1"), files.Key("n1")) : null,
        };
        ObeyTheApplication(cluster);

        var output = await RunApplicationAsync(
        [
            $"localhost:{cluster.Nodes[0].Port}",
            .. withTls ? new[] { files.Authority, files.Certificate("app"), files.Key("app") } : [],
        ]);

        Assert.True(output.TrimEnd().EndsWith(StarvedApplication.Finished, StringComparison.Ordinal), output);
        // One keep-alive is the application's call; the others are the client's own.
        Assert.True(cluster.Log.Count(l => l.Message is LeaseRequest { Question: LeaseQuestion.KeepAlive }) > 2);
    }

    [Fact]
    public async Task Continuations_of_the_application_run_on_the_thread_pool()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        await client.PutAsync("k", "v");
        var responses = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.Intercept = (_, _, _) => !responses.Task.IsCompleted;
        await using var scan = client.ScanAsync().GetAsyncEnumerator();
        await using var watch = client.WatchAsync(KeyRange.All, new() { FromRevision = 1 }).GetAsyncEnumerator();
        Task[] calls =
        [
            client.PutAsync("k", "w"), client.GetAsync("k"), client.IncrementAsync("n"), client.LockAsync("lock"),
            client.RangeAsync(new RangeQuery()), client.ListLeasesAsync(), client.GetStatusAsync(),
        ];
        Task<bool>[] onPool =
        [
            .. calls.Select(call => call.ContinueWith(
                _ => Thread.CurrentThread.IsThreadPoolThread, default, TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default)),
            ContinuesOnPoolAsync(scan.MoveNextAsync()),
            ContinuesOnPoolAsync(new ValueTask<bool>(watch.MoveNextAsync().AsTask())),
        ];

        responses.SetResult();
        cluster.Nodes[0].Disconnect();

        Assert.All(await Task.WhenAll(onPool).WaitAsync(Timeout), Assert.True);

        static async Task<bool> ContinuesOnPoolAsync(ValueTask<bool> step) =>
            await step.ConfigureAwait(false) && Thread.CurrentThread.IsThreadPoolThread;
    }

    [Fact]
    public async Task A_callback_on_Lost_that_blocks_or_throws_delays_neither_calls_nor_other_callbacks()
    {
        await using var cluster = new FakeCluster();
        await using var client = await cluster.ConnectAsync();
        using var release = new ManualResetEventSlim();
        var called = new List<Task>();
        for (var i = 0; i < 3; i++)
        {
            var lease = await client.GrantLeaseAsync(TimeSpan.FromMinutes(1));
            var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            lease.Lost.Register(() =>
            {
                entered.SetResult();
                release.Wait();
                throw new InvalidOperationException("The application fails.");
            });
            called.Add(entered.Task);
            cluster.EndLease(lease.Id);
            Assert.Null(await client.KeepAliveAsync(lease.Id));
        }

        await Task.WhenAll(called).WaitAsync(Timeout);
        Assert.True((await client.PutAsync("k", "v")).Applied);
        release.Set();
    }

    private static void ObeyTheApplication(FakeCluster cluster)
    {
        var hasDisconnected = false;
        var writesOfOmitted = 0;
        cluster.Intercept = (node, message, reply) =>
        {
            var key = (message as ReadBatch)?.Reads[0].Keys[0].ToString();
            switch (message)
            {
                case ReadBatch when key == StarvedApplication.Disconnect && !hasDisconnected:
                    hasDisconnected = true;
                    node.Disconnect();
                    return true;
                case ReadBatch when key == StarvedApplication.Silence:
                    node.IsSilent = true;
                    return true;
                case CheckpointNode request:
                    reply(new AdminReply(request.Id, true, "written"));
                    return true;
                case WriteBatch { Requests: [var request] }
                    when ClientCodec.Encode(message).Memory.Span.IndexOf("omitted"u8) >= 0 && ++writesOfOmitted > 1:
                    reply(new WriteReplies([cluster.Write(request) with { Previous = [], PreviousOmitted = true }]));
                    return true;
                default:
                    return false;
            }
        };
    }

    /// <summary>The output of the application, whose last line names the step that failed or did not return.</summary>
    private static async Task<string> RunApplicationAsync(string[] arguments)
    {
        var start = new ProcessStartInfo(
            Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet",
            [typeof(ThreadPoolSpec).Assembly.Location, nameof(StarvedApplication), .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        using var limit = new CancellationTokenSource(Timeout);
        await using var kill = limit.Token.Register(process.Kill);
        return string.Concat(await Task.WhenAll(
            process.StandardOutput.ReadToEndAsync(CancellationToken.None),
            process.StandardError.ReadToEndAsync(CancellationToken.None)));
    }
}
