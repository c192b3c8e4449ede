using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Access;

/// <summary>
/// Keeps refusals out of the audit log that no caller sees. Our clients ask for the previous value of a put or delete
/// by default, and repeat the write without asking if that is refused. Such a refusal is therefore held for a moment,
/// and logged only if no repeat follows. Used by one actor.
/// </summary>
/// <param name="audit">The node's audit log.</param>
internal sealed class HeldRefusals(AuditLog audit)
{
    /// <summary>How long a client has for the repeat.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private const int MaxHeld = 16_384;

    // By the hash of the write's first key, because the key itself would keep the whole request in memory.
    private readonly Dictionary<(string User, int Key), Queue<Refusal>> _held = [];
    private int _count;

    private readonly record struct Refusal(Principal Principal, string From, string? Text, TimeSpan Due);

    /// <summary>A write lacks a permission. Returns false if the refusal must be logged at once.</summary>
    public bool TryHold(TimeSpan now, Principal principal, string from, WriteRequest request, string? text)
    {
        if (_count == MaxHeld || ShapeOf(request) is not (var key, AsksForPrevious: true)) return false;
        if (!_held.TryGetValue((principal.Name, key), out var queue)) _held.Add((principal.Name, key), queue = []);
        queue.Enqueue(new Refusal(principal, from, text, now + Patience));
        _count++;
        return true;
    }

    /// <summary>Writes have arrived. A repeat replaces the first attempt, and is logged if it is refused too.</summary>
    public void Submitted(Principal principal, IReadOnlyList<WriteRequest> requests)
    {
        for (var i = 0; _count > 0 && i < requests.Count; i++)
        {
            if (ShapeOf(requests[i]) is (var key, AsksForPrevious: false)
                && _held.TryGetValue((principal.Name, key), out var queue) && queue.TryDequeue(out _))
                _count--;
        }
    }

    /// <summary>Logs the refusals whose time is up.</summary>
    public void Tick(TimeSpan now)
    {
        foreach (var (id, queue) in _held)
        {
            for (; queue.TryPeek(out var refusal) && refusal.Due <= now; queue.Dequeue(), _count--)
                audit.Replied(refusal.Principal, refusal.From, AccessError.PermissionDenied, refusal.Text);
            if (queue.Count == 0) _held.Remove(id);
        }
    }

    // Null unless the write only puts and deletes keys, without a condition.
    private static (int Key, bool AsksForPrevious)? ShapeOf(WriteRequest request) => request switch
    {
        { Command: null, Operations: [var first, ..] all } when Array.TrueForAll(all, IsUnconditional) =>
            (first.Key.GetHashCode(), request.ReturnPrevious),
        { Command: Transaction { Conditions: [], Then: [var only], Else: [] } } => only switch
        {
            TransactionOperation.Put put => (put.Key.GetHashCode(), put.ReturnPrevious),
            TransactionOperation.Delete { Range.Single: { } key } delete => (key.GetHashCode(), delete.ReturnPrevious),
            _ => null,
        },
        _ => null,
    };

    private static bool IsUnconditional(WriteOperation operation) =>
        operation is { Kind: OperationKind.Put or OperationKind.Delete, ExpectedUid: null };
}
