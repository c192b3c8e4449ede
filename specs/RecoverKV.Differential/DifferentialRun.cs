using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation;

namespace RecoverKV.Differential;

/// <summary>Asks two empty stores the same, one request after the other, until they differ.</summary>
/// <param name="etcd">Is right.</param>
/// <param name="other">Shall mean the same.</param>
/// <param name="seed">Draws the requests.</param>
/// <param name="tally">Counts them.</param>
/// <param name="atPort">Whether both serve etcd's API. Then more is asked, and whole responses must be equal.</param>
internal sealed class DifferentialRun(IStore etcd, IStore other, ulong seed, Tally tally, bool atPort = false)
{
    /// <summary>What the tally calls them all.</summary>
    public const string AllRequests = "requests";

    private const int MaxWatches = 4;
    private const int Remembered = 10;

    private readonly Prng _random = new(seed);
    private readonly Requests _requests = new(new Prng(seed).Fork(), atPort);
    private readonly Queue<string> _before = new();
    private readonly List<Watch> _watches = [];

    /// <param name="Request">What both were asked for.</param>
    /// <param name="User">The caller.</param>
    /// <param name="Compacted">Where history began then.</param>
    private sealed record Watch(WatchRequest Request, string? User, long Compacted, IEvents Etcd, IEvents Other);

    /// <summary>How many requests were made.</summary>
    public int Asked { get; private set; }

    /// <summary>Makes so many requests, and says what differs; null if nothing does.</summary>
    public async Task<string?> RunAsync(int requests, CancellationToken cancellation = default)
    {
        try
        {
            while (Asked < requests)
            {
                cancellation.ThrowIfCancellationRequested();
                if (_random.Chance(0.01) && _watches.Count < MaxWatches) await BeginAsync();
                if (_random.Chance(0.01) && _watches.Count > 0) await EndAsync(_random.Pick(_watches));
                await DoAsync(_requests.Next());
            }

            foreach (var watch in _watches.ToList()) await EndAsync(watch);
            return null;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // A store that fails differs, too, and what led there is of interest.
            var what = e is DifferenceException ? e.Message : e.ToString();
            return $"request {Asked}: {what}\nbefore it:\n{string.Join('\n', _before)}";
        }
    }

    private async Task<Answer> DoAsync(Request request)
    {
        // etcd tells of old changes when it gets around to it: not before, and what is given up by then is lost.
        if (request is Request.Order { Command: Compact })
            foreach (var watch in _watches) await CompareAsync(watch);
        foreach (var watch in _watches.FindAll(watch => KnownDifferences.MayEndWatch(request, watch.User)))
            await EndAsync(watch);
        Asked++;
        tally.Add(AllRequests);
        tally.Add(KindOf(request));
        var expected = await etcd.DoAsync(request);
        Answer answer;
        try
        {
            answer = await other.DoAsync(request);
        }
        catch (Exception e) when (e is not DifferenceException)
        {
            throw new DifferenceException($"{Words.Of(request)}\n  etcd:      {Words.Of(expected)}\n  RecoverKV: {e}");
        }

        if (atPort || !KnownDifferences.IsOtherOfTwoMistakes(request, expected, answer))
        {
            Expect(Words.Of(request), Words.Of(expected), Words.Of(answer));
            if (atPort) Expect(Words.Of(request), KnownDifferences.WithNewStatus(expected.Wire!), answer.Wire);
        }

        if (expected.Refusal is { } refusal) tally.Add($"refused: {refusal}");
        if (expected.Outcome is { } outcome && ValueBytes(outcome) > ClientLimits.FrameBytesLeast)
            tally.Add($"{KindOf(request)} with more than 64 KiB of results");
        _requests.Learn(request, expected);
        Remember($"{Words.Of(request)}\n    {Words.Of(expected)}");
        return expected;
    }

    private async Task BeginAsync()
    {
        var user = _requests.AnyUser();
        var request = _requests.Watch(Asked + 1);
        tally.Add("watches");
        Remember(Words.As(user) + Words.Of(request));
        var watch = new Watch(
            request, user, _requests.Compacted, await etcd.WatchAsync(request, user),
            await other.WatchAsync(request, user));
        _watches.Add(watch);
        if (request.Range.IsEmpty || request.From > 0 && request.From < watch.Compacted)
        {
            await CompareAsync(watch, long.MaxValue);
            await CloseAsync(watch);
        }
    }

    private async Task EndAsync(Watch watch)
    {
        await CompareAsync(watch);
        Remember($"end of watch {watch.Request.Id}");
        await CloseAsync(watch);
    }

    private async Task CloseAsync(Watch watch)
    {
        _watches.Remove(watch);
        await watch.Etcd.DisposeAsync();
        await watch.Other.DisposeAsync();
    }

    // A change that both must tell of says that they have told of all before it.
    private async Task CompareAsync(Watch watch)
    {
        var key = _requests.KeyWithin(watch.Request.Range);
        var last = await DoAsync(new Request.Operate(new TransactionOperation.Put(key, default)));
        if (watch.Request.WithoutPuts)
            last = await DoAsync(new Request.Operate(new TransactionOperation.Delete(KeyRange.Only(key))));
        await CompareAsync(watch, last.Revision);
    }

    private async Task CompareAsync(Watch watch, long revision)
    {
        var (expected, told) = (await watch.Etcd.TakeAsync(revision), await watch.Other.TakeAsync(revision));
        told = KnownDifferences.WithoutLostDeletions(told, expected, watch.Request, watch.Compacted);
        (expected, told) = KnownDifferences.WithoutOtherPrevious(expected, told, watch.Compacted, atPort);
        if (atPort) Expect(Words.Of(watch.Request), expected.Wire, told.Wire);
        tally.Add("watch events", expected.Changes.Count);
        if (Words.Of(expected) == Words.Of(told)) return;
        var same = expected.Changes.Zip(told.Changes, (a, b) => Words.Of(a) == Words.Of(b)).TakeWhile(s => s).Count();
        string Next(Told all) => Words.Of(all with { Changes = [.. all.Changes.Skip(same).Take(2)] });
        throw Difference($"{Words.Of(watch.Request)}, behind {same} changes", Next(expected), Next(told));
    }

    private void Remember(string what)
    {
        _before.Enqueue("  " + what);
        if (_before.Count > Remembered) _before.Dequeue();
    }

    private static void Expect(string asked, string? expected, string? found)
    {
        if (expected != found) throw Difference(asked, expected, found);
    }

    private static DifferenceException Difference(string asked, string? expected, string? found) =>
        new($"{asked}\n  etcd:      {expected}\n  RecoverKV: {found}");

    private static int ValueBytes(OperationOutcome outcome) =>
        outcome.Transaction?.Outcomes.Sum(ValueBytes) ?? outcome.Items.Sum(item => item.Value.Length);

    private static bool Writes(TransactionOperation operation) => operation is TransactionOperation.Nested nested
        ? nested.Transaction.Then.Concat(nested.Transaction.Else).Any(Writes)
        : operation is not TransactionOperation.Read;

    private static string KindOf(Request request) => request switch
    {
        Request.Operate { Operation: var operation } => operation switch
        {
            TransactionOperation.Put => "puts",
            TransactionOperation.Delete => "deletions",
            TransactionOperation.Read => "reads",
            _ => Writes(operation) ? "transactions" : "read-only transactions",
        },
        Request.Order { Command: Compact } => "compactions",
        Request.Auth => "requests about users and roles",
        _ => "lease requests",
    };
}
