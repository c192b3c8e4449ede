using RecoverKV.Actors.Gateway;
using RecoverKV.Client.Network;

namespace RecoverKV.Specs.Memory;

public sealed class UnhandledRequestsSpec
{
    private const int MiB = 1024 * 1024;

    private readonly List<TaskCompletionSource> _markers = [];
    private readonly ByteBudget _budget = new(16 * MiB);

    [Theory]
    [InlineData(0, 4 * MiB)]
    [InlineData(15 * MiB, MiB)]
    [InlineData(16 * MiB, MiB / 2)]
    public async Task Reading_pauses_until_the_mailboxes_have_taken_the_requests(int taken, int expected)
    {
        var requests = new UnhandledRequests(_budget, Mark);
        _budget.Add(taken);

        while (requests.Pause is null) requests.Add(100);

        Assert.InRange(_budget.Taken - taken, expected, expected + MiB / 8);
        var pause = requests.Pause!;
        // Outside xUnit's synchronization context, each marker's continuation runs before the next is completed.
        await Task.Run(() => _markers.ForEach(marker => marker.SetResult()));
        await pause;
        Assert.Equal((taken, null), (_budget.Taken, requests.Pause));
    }

    [Fact]
    public async Task A_marker_that_fails_returns_the_memory_too()
    {
        var requests = new UnhandledRequests(_budget, Mark);
        requests.Add(2 * MiB);
        var pause = requests.Pause!;

        _markers.Single().SetException(new TimeoutException());

        await pause;
        Assert.Equal(0, _budget.Taken);
    }

    [Fact]
    public async Task Many_paused_connections_resume_a_few_at_a_time_and_in_order()
    {
        var requests = new UnhandledRequests(_budget, Mark);
        requests.Add(2 * MiB);
        var pauses = Enumerable.Range(0, 70).Select(_ => requests.Pause!).ToList();

        foreach (var resumed in (int[])[32, 64, 70])
        {
            await Task.Run(_markers[^1].SetResult);
            Assert.Equal(pauses[..resumed], pauses.Where(pause => pause.IsCompleted));
        }
    }

    private Task Mark()
    {
        _markers.Add(new TaskCompletionSource());
        return _markers[^1].Task;
    }
}
