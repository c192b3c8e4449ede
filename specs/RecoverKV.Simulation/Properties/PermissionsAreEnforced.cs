using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;
using RecoverKV.Simulation.ReferenceModel;

namespace RecoverKV.Simulation.Properties;

/// <summary>
/// R16: no reply holds a key that its user may not read as of the uid at which it was read. A linearizable read is
/// decided by permissions that are no older than the request, and nothing is refused that the permissions allow. That
/// refused writes change nothing follows from the comparison of every replica with the committed log.
/// </summary>
internal sealed class PermissionsAreEnforced(SimulatedCluster cluster) : Property(cluster)
{
    protected override string Name => "Users see only what they may read";

    private CommittedLog Log => Cluster.Committed;

    public override void OnUserAnswer(SimulatedNode node, UserCall call, Effect answer)
    {
        var (who, applied) = (call.Principal, node.Core!.Applied.Value);
        switch (answer, call.Request)
        {
            case (Effect.AnswerRead { Answer: var reply }, Read read):
                Decided(node, call, reply.Status, read.Keys.All(key => At(applied).MayRead(who, key)));
                break;
            case (Effect.AnswerScan { Reply: var page }, ScanRequest scan):
                Decided(node, call, page.Status, At(applied).May(who, PermissionType.Read, scan.Range));
                foreach (var item in page.Items) Shown(node, who, item.Key, page.Uid, page.Uid);
                break;
            case (Effect.AnswerLeases { Reply: var reply }, _):
                foreach (var lease in reply.Leases)
                {
                    var keys = Log.KeysAt(applied).Values.Where(k => k.Lease == lease.Lease).Select(k => k.Key);
                    foreach (var key in keys.Concat(lease.Keys)) Shown(node, who, key, applied, applied);
                }

                break;
            case (Effect.AnswerWatch { Answer: var events }, WatchRequest watch):
                Watched(node, call, watch, events, applied);
                break;
            case (Effect.AnswerWrite { Answer: var written }, WriteRequest write):
                Written(node, call, write, written, applied);
                break;
        }
    }

    private ReferenceAccess At(long uid) => Log.PointAt(uid).Access;

    private IEnumerable<ReferenceAccess> Between(long first, long last) =>
        Enumerable.Range((int)first, (int)(Math.Max(first, last) - first + 1)).Select(uid => At(uid));

    // The key was read at some uid from the first to the last.
    private void Shown(SimulatedNode node, Principal who, Key key, long first, long last) => Hold(
        Between(first, last).Any(access => access.MayRead(who, key)),
        $"{node.Id} shows {key} to {who}, which may not read it at any uid from {first} to {last}");

    private void Decided(SimulatedNode node, UserCall call, ReadStatus status, bool isAllowed)
    {
        if (status is not (ReadStatus.Done or ReadStatus.Invalid)) return;
        var (applied, floor) = (node.Core!.Applied.Value, call.Floor!.Value);
        Hold(isAllowed == (status == ReadStatus.Done),
            $"{node.Id} answers {call.Principal} with {status} at uid {applied}: {call.Request}");
        Hold(!call.IsLinearizable || applied >= floor || ReferenceEquals(At(applied), At(floor)),
            $"{node.Id} answers {call.Principal} at uid {applied}, but the permissions had changed by uid {floor}");
    }

    // A change is read when it is applied, or later from the history.
    private void Watched(SimulatedNode node, UserCall call, WatchRequest watch, WatchAnswer answer, long applied)
    {
        var (who, begun) = (call.Principal, call.AppliedAtArrival);
        foreach (var change in answer.Changes)
            Shown(node, who, change.Item.Key, Math.Max(begun, Log.UidOf(change.Item.ModRevision)), applied);
        Hold(answer.Status != WatchStatus.Invalid
                || Between(begun, applied).Any(access => !access.May(who, PermissionType.Read, watch.Range)),
            $"{node.Id} ends a watch that {who} may have: {answer.Text}");
    }

    private void Written(SimulatedNode node, UserCall call, WriteRequest write, WriteAnswer answer, long applied)
    {
        var (who, floor) = (call.Principal, call.Floor!.Value);
        if (answer.Uid == 0)
        {
            Hold(answer.Status != WriteStatus.Invalid || Between(floor, Log.Top).Any(a => !a.Allows(write, who, [])),
                $"{node.Id} refuses a write that {who} may make: {answer.Text}");
            return;
        }

        if (write.Session == 0) return;
        var (executed, result) = (Log.At(answer.Uid).Request, Log.ResultOf(answer.Session, answer.Number));
        Hold((result?.Uid, result?.Plain.Status) == (answer.Uid, answer.Status),
            $"{node.Id} answers {Words.Of(answer)}, but the log has {result?.Plain.Status} at uid {result?.Uid}");
        // A retry is read when it is answered.
        var (first, last) = (Math.Max(answer.Uid - 1, call.AppliedAtArrival), applied);
        foreach (var key in KeysOf(answer.Transaction)) Shown(node, who, key, first, last);
        if (answer.Previous.Length == 0) return;
        var owner = Log.OwnerOf(answer.Session);
        Hold(Between(first, last).Any(access => !access.IsEnabled || access.OwnerOf(who) == owner),
            $"{node.Id} gives {who} the previous values of {Words.Of(executed)}, which is another user's");
        if (!At(answer.Uid - 1).IsEnabled || Between(first, last).Any(access => !access.IsEnabled)) return;
        // The user may have logged in again since the write.
        foreach (var operation in executed.Operations)
            Shown(node, who with { Login = 0 }, operation.Key, answer.Uid - 1, answer.Uid - 1);
    }

    private static IEnumerable<Key> KeysOf(TransactionOutcome? transaction) =>
        transaction?.Outcomes.SelectMany(o => o.Items.Select(item => item.Key).Concat(KeysOf(o.Transaction))) ?? [];
}
