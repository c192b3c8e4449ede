using System.Collections.Concurrent;
using System.Reflection;
using RecoverKV.Client;
using RecoverKV.Client.Coordination;
using RecoverKV.Client.Extensions;
using RecoverKV.MultiNode.Specs.Extensions;

namespace RecoverKV.MultiNode.Specs.Recipes;

public sealed class RunWhileLeaderSpec : OutageStory
{
    private readonly ConcurrentQueue<(Leadership Leadership, CancellationToken Token)> _terms = new();

    [Fact]
    public async Task Work_that_throws_or_returns_runs_again_with_a_higher_token()
    {
        var running = RunAsync(Hour, token => _terms.Count switch
        {
            1 => throw new OperationCanceledException("A timeout of the work's own."),
            2 => Task.CompletedTask,
            _ => Task.Delay(Hour, token),
        });
        await Poll.UntilAsync(() => _terms.Count == 3);
        Assert.Equal([true, true, false], _terms.Select(term => term.Token.IsCancellationRequested));
        await Stop.CancelAsync();
        await running;

        var tokens = _terms.Select(term => term.Leadership.Token).ToList();
        Assert.Equal(tokens.Distinct().Order(), tokens);
        Assert.Equal((1, 0), (Log.Count("Error WorkFailed"), Log.Count("Warning")));
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task Work_that_ignores_its_token_ends_before_the_next_campaign_and_before_resigning()
    {
        using var finish = new SemaphoreSlim(0);
        var running = RunAsync(Hour, _ => finish.WaitAsync(CancellationToken.None));
        await Poll.UntilAsync(() => _terms.Count == 1);

        Cluster.EndLease((await KeysAsync())[0].Lease);
        await Log.ExpectAsync("Warning WorkNotStopping");
        Assert.Empty(await KeysAsync());
        finish.Release();
        await Poll.UntilAsync(() => _terms.Count == 2);

        await Stop.CancelAsync();
        Assert.True((await Client.Transaction().If(_terms.Last().Leadership.IsOwner).CommitAsync()).Succeeded);
        Assert.False(running.IsCompleted);
        finish.Release();
        await running;
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task An_outage_ends_the_term_and_only_the_disposal_of_the_client_ends_the_recipe()
    {
        var running = RunAsync(Brief, token => Task.Delay(Hour, token));
        await Poll.UntilAsync(() => !_terms.IsEmpty);

        BeginOutage();
        await Log.ExpectAsync("Warning LeadershipLost");
        EndOutage();
        await Poll.UntilAsync(() => _terms.Count > 1);

        await Client.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => running);
    }

    [Fact]
    public async Task An_outage_is_reported_when_the_work_has_ended_before_its_lease()
    {
        var finish = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = RunAsync(Hour, _ => finish.Task);
        await Poll.UntilAsync(() => !_terms.IsEmpty);

        BeginOutage();
        finish.SetResult();
        await Log.ExpectAsync("Warning PartNotWorking", "campaign e");
        EndOutage();

        await Log.ExpectAsync("Information PartWorking", "campaign e");
    }

    [Fact]
    public async Task A_lost_leadership_is_not_revoked_while_its_work_runs()
    {
        var finish = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = RunAsync(Brief, _ => finish.Task);
        await Poll.UntilAsync(() => !_terms.IsEmpty);

        BeginOutage();
        await Log.ExpectAsync("Warning LeadershipLost");
        EndOutage();
        await Log.ExpectAsync("Warning WorkNotStopping");

        Assert.Equal($"{Environment.MachineName}/{Environment.ProcessId}", Assert.Single(await KeysAsync()).Text);
        finish.SetResult();
    }

    [Fact]
    public async Task An_unexpected_exception_of_the_client_is_logged_and_does_not_end_the_recipe()
    {
        var client = DispatchProxy.Create<IRecoverKvClient, LiveViewSpec.FailingClient>();
        var failing = (LiveViewSpec.FailingClient)client;
        (failing.Inner, failing.Failures) = (Client, new([new InvalidOperationException("The circuit is open.")]));

        await client.RunWhileLeaderAsync("e", (_, _) => Stop.CancelAsync(), null, Log, null, Stop.Token);

        Assert.True(Log.Has("Error RecipeInterrupted", "The circuit is open."));
        Assert.True(Log.Has("Information Elected"));
    }

    [Fact]
    public async Task Denials_that_name_different_keys_are_logged_as_one_error()
    {
        var client = DispatchProxy.Create<IRecoverKvClient, LiveViewSpec.FailingClient>();
        var failing = (LiveViewSpec.FailingClient)client;
        (failing.Inner, failing.Failures) = (Client, new("12".Select(id => new PermissionDeniedException($"e/{id}"))));

        _ = client.RunWhileLeaderAsync("e", (_, _) => Task.CompletedTask, null, Log, null, Stop.Token);

        await Log.ExpectAsync("Debug RecipeInterrupted", "e/2");
        Assert.Equal(1, Log.Count("Error"));
    }

    private Task RunAsync(TimeSpan timeToLive, Func<CancellationToken, Task> work) => Client.RunWhileLeaderAsync(
        "e",
        (leadership, token) =>
        {
            _terms.Enqueue((leadership, token));
            return work(token);
        },
        new() { TimeToLive = timeToLive }, Log, cancellationToken: Stop.Token);
}
