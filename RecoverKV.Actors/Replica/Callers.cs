using System.Text;
using Akka.Actor;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// The clients that wait for responses. The responses to one input go to each client in as few messages as the frame
/// size allows. Values cost memory only once they are encoded, so a client gets at most <see cref="StepBytes"/> of read
/// responses for one input, and repeats the other reads. Used by one actor.
/// </summary>
internal sealed class Callers(int maxMessageBytes, AuditLog? audit = null)
{
    internal const long StepBytes = 8L * 1024 * 1024;

    private const int MaxCallers = 10_000;
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(30);
    private readonly Dictionary<(IActorRef Link, Principal? For), Caller> _callers = [];
    private readonly List<Caller> _waiting = [];
    private TimeSpan _evictAt;

    // The values that the next flush will copy for all clients.
    private long _readBytes;

    private sealed class Caller(IActorRef client) : ICaller
    {
        public IActorRef Client { get; } = client;
        public IActorRef Link { get; } = ForwardedSender.KeyOf(client).Link;
        public Share Share { get; } = new();
        public TimeSpan UsedAt { get; set; }
        public string? AppliedBy { get; set; }
        public List<WriteAnswer> Writes { get; set; } = [];
        public List<ReadAnswer> Reads { get; set; } = [];
        public long ReadBytes { get; set; }
        public List<WatchAnswer> Watches { get; set; } = [];

        public bool TakesMore =>
            Link is not (ClientConnection { TakesChanges: false } or LocalConnection { TakesChanges: false });
    }

    /// <summary>The caller that stands for a client, which has just sent a message.</summary>
    public ICaller Of(IActorRef client, TimeSpan now, string? appliedBy = null)
    {
        var key = ForwardedSender.KeyOf(client);
        if (!_callers.TryGetValue(key, out var caller))
        {
            // Evicting is safe: pending requests keep their own reference to the caller.
            if (_callers.Count >= MaxCallers) Evict(_ => true);
            _callers.Add(key, caller = new Caller(client));
        }

        (caller.UsedAt, caller.Share.Principal, caller.AppliedBy) = (now, IConnection.PrincipalOf(client), appliedBy);
        return caller;
    }

    /// <summary><see cref="ForwardedWrites.AppliedBy"/> of a caller's latest message.</summary>
    public static string? AppliedBy(ICaller caller) => ((Caller)caller).AppliedBy;

    /// <summary>Where a caller is, as the audit log shows it.</summary>
    public static string OriginOf(ICaller caller) => IConnection.OriginOf(((Caller)caller).Client);

    /// <summary>Periodically evicts idle clients.</summary>
    public void Tick(TimeSpan now)
    {
        if (now < _evictAt) return;
        _evictAt = now + IdleTime / 3;
        EvictIdleSince(now - IdleTime);
    }

    // A separate method, so that a tick allocates no closure.
    private void EvictIdleSince(TimeSpan since) => Evict(c => c.UsedAt < since);

    // A client that holds anything stays. As a new caller it would lose its watches and get a second share.
    private void Evict(Func<Caller, bool> isOld)
    {
        foreach (var (client, caller) in _callers)
        {
            if (caller.Share is { Watches: 0, Reads: 0, Writes: 0, Lookups: 0, HeldLeases: 0 } && isOld(caller))
                _callers.Remove(client);
        }
    }

    /// <summary>A connection has ended. Returns its callers, of which a forwarder has one for each principal.</summary>
    public List<ICaller> Gone(IActorRef link)
    {
        var gone = new List<ICaller>();
        var keys = IConnection.PrincipalOf(link) == Principal.Node
            ? _callers.Keys.Where(key => key.Link.Equals(link))
            : [(link, null)];
        foreach (var key in keys)
            if (_callers.Remove(key, out var caller)) gone.Add(caller);
        return gone;
    }

    /// <summary>The replica stops, so its watches must continue on another node.</summary>
    public void EndWatches(IActorRef sender)
    {
        foreach (var caller in _callers.Values.Where(c => c.Share.Watches > 0))
            caller.Client.Tell(new WatchReplies([new WatchAnswer(0, WatchStatus.NotAlive, [], 0)]), sender);
    }

    public void Answer(ICaller to, WatchAnswer answer) =>
        Waiting(Audited(to, answer.Error, answer.Text)).Watches.Add(answer);

    public void Answer(ICaller to, WriteAnswer answer) =>
        Waiting(Audited(to, answer.Error, answer.Text)).Writes.Add(answer);

    /// <summary>For one of the <see cref="HeldRefusals"/>.</summary>
    public void AnswerWithoutAudit(ICaller to, WriteAnswer answer) => Waiting((Caller)to).Writes.Add(answer);

    public void Answer(ICaller to, ReadAnswer answer)
    {
        var caller = Waiting(Audited(to, answer.Error, answer.Text));
        var bytes = Math.Min(SizeOf(answer), maxMessageBytes);
        if (answer.Status == ReadStatus.Done && !MayAnswer(caller, bytes))
        {
            caller.Reads.Add(new ReadAnswer(answer.Id, ReadStatus.Busy, []));
            return;
        }

        caller.ReadBytes += bytes;
        if (caller.Link is ClientConnection) _readBytes += bytes;
        caller.Reads.Add(answer);
    }

    // The bytes that already wait in the client's connection count too.
    private bool MayAnswer(Caller caller, long bytes)
    {
        var connection = caller.Link as ClientConnection;
        if (connection?.HasMemoryFor(bytes, _readBytes) == false) return false;
        if (caller.ReadBytes == 0) return true;
        bytes += caller.ReadBytes;
        return bytes <= StepBytes && connection?.MayAnswer(bytes) != false;
    }

    /// <summary>A page with a single item may be too large, if the value was stored under a higher limit.</summary>
    public ScanReply Fit(ScanReply page)
    {
        // The two values of a change may fill the whole frame.
        if (HistoryCodec.SizeOf(page.History) is var bytes and > 0
            && bytes > 2L * maxMessageBytes - ClientLimits.FrameOverhead / 2)
            return new ScanReply(page.Id, ReadStatus.Invalid, [], default, null,
                $"a change of {bytes} bytes does not fit in recoverkv.frame-size");
        return page.Items.Count != 1
            || page.Items[0] is var item && item.Key.Length + item.Value.Length <= maxMessageBytes
            ? page
            : new ScanReply(page.Id, ReadStatus.Invalid, [], default, null,
                $"a value of {page.Items[0].Value.Length} bytes does not fit in recoverkv.frame-size");
    }

    /// <summary>Sends a page of a scan at once.</summary>
    public void Send(ICaller to, ScanReply page, IActorRef sender, bool isAudited = true)
    {
        var caller = isAudited ? Audited(to, page.Error, page.Text) : (Caller)to;
        if (caller.Link is ClientConnection connection
            && !connection.HasMemoryFor(HistoryCodec.SizeOf(page.History) + 64L * page.Items.Count + page.ItemBytes()))
            page = new ScanReply(page.Id, ReadStatus.Busy, [], default);
        caller.Client.Tell(page, sender);
    }

    /// <summary>Sends a reply about leases at once.</summary>
    public void Send(ICaller to, LeaseReply reply, IActorRef sender) =>
        Audited(to, reply.Error, reply.Text).Client.Tell(reply, sender);

    /// <summary>Sends what the Answer methods have collected. A redirect includes the view.</summary>
    public void Flush(Func<ClusterView> view, IActorRef sender)
    {
        foreach (var caller in _waiting)
        {
            foreach (var part in Parts(caller.Writes, SizeOf, Fit))
            {
                var redirects = part.Exists(a => a.Status == WriteStatus.NotSequencer);
                caller.Client.Tell(new WriteReplies(part, redirects ? view() : null), sender);
            }

            foreach (var part in Parts(caller.Reads, SizeOf, Fit))
            {
                var redirects = part.Exists(a => a.Status == ReadStatus.NotAlive);
                caller.Client.Tell(new ReadReplies(part, redirects ? view() : null), sender);
            }

            foreach (var part in Parts(caller.Watches, SizeOf, static a => a))
            {
                var redirects = part.Exists(a => a.Status == WatchStatus.NotAlive);
                caller.Client.Tell(new WatchReplies(part, redirects ? view() : null), sender);
            }

            // The messages own their lists from now on.
            caller.Writes = [];
            caller.Reads = [];
            caller.Watches = [];
            caller.ReadBytes = 0;
        }

        _waiting.Clear();
        _readBytes = 0;
    }

    private Caller Audited(ICaller to, AccessError error, string? text)
    {
        var caller = (Caller)to;
        if (error != AccessError.None) audit?.Replied(caller.Share.Principal, OriginOf(caller), error, text);
        return caller;
    }

    private Caller Waiting(Caller caller)
    {
        if (caller.Writes.Count + caller.Reads.Count + caller.Watches.Count == 0) _waiting.Add(caller);
        return caller;
    }

    private IEnumerable<List<T>> Parts<T>(List<T> answers, Func<T, long> sizeOf, Func<T, T> fit)
    {
        long total = 0;
        foreach (var answer in answers) total += sizeOf(answer);
        if (answers.Count == 0) yield break;
        if (total <= maxMessageBytes && answers.Count <= ClientLimits.BatchItems)
        {
            yield return answers;
            yield break;
        }

        var part = new List<T>();
        total = 0;
        foreach (var answer in answers)
        {
            var size = sizeOf(answer);
            if (part.Count == ClientLimits.BatchItems || part.Count > 0 && total + size > maxMessageBytes)
            {
                yield return part;
                (part, total) = ([], 0);
            }

            part.Add(size > maxMessageBytes ? fit(answer) : answer);
            total += Math.Min(size, maxMessageBytes);
        }

        yield return part;
    }

    private static long SizeOf(WriteAnswer answer) =>
        64 + SizeOf(answer.Previous) + SizeOf(answer.Text) + RangesCodec.SizeOf(answer.Transaction);

    private static long SizeOf(WatchAnswer answer)
    {
        long size = 48 + SizeOf(answer.Text);
        foreach (var change in answer.Changes) size += WatchesCodec.SizeOf(change);
        return size;
    }

    private static long SizeOf(ReadAnswer answer) => 64 + SizeOf(answer.Versions) + SizeOf(answer.Text);

    private static long SizeOf(string? text) => text is null ? 0 : Encoding.UTF8.GetMaxByteCount(text.Length);

    private static long SizeOf(Client.Contracts.Version?[] versions)
    {
        long size = 0;
        for (var i = 0; i < versions.Length; i++) size += 24 + (versions[i]?.Value.Length ?? 0);
        return size;
    }

    // An applied write must be answered, so its previous values are omitted. A transaction has already limited what it
    // read to the size of a message, and a frame has space for the overhead.
    private WriteAnswer Fit(WriteAnswer answer) =>
        answer.Transaction is not null && SizeOf(answer) <= maxMessageBytes + maxMessageBytes / 2
            ? answer
            : answer.WithoutResults();

    private static ReadAnswer Fit(ReadAnswer answer) => answer with
    {
        Status = ReadStatus.Invalid,
        Versions = [],
        Text = "the values of these keys do not fit in one response; read fewer keys at a time",
    };
}
