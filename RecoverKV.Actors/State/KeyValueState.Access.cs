using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

// R16: the users and roles, and how they decide on the writes of clients.
public sealed partial class KeyValueState
{
    private readonly LeasedKeys _leasedKeys;
    private AccessState _access = AccessState.Empty;

    /// <summary>The users and roles as of <see cref="Applied"/>.</summary>
    internal AccessState Access => _access;

    /// <summary>The last uid that is expected to change them; one that is applied if none is.</summary>
    internal Uid ExpectedAccessChange { get; private set; }

    /// <summary>What a principal may do as of <see cref="Applied"/>.</summary>
    internal AccessRules RulesFor(Principal? principal) => new(_access, principal, _leasedKeys);

    /// <summary>For the log only. Returns why the change failed; null if it did not.</summary>
    internal Denial? Change(Uid uid, ChangeAccess change) => AccessEditor.Apply(ref _access, uid, change);

    // Sessions get an owner as soon as its user exists, so that they outlast the moment of enabling.
    private long OwnerOf(WriteRequest request) => _access.IsEmpty ? 0 : _access.RightsOf(request.Principal)?.Owner ?? 0;

    // The response to a write whose sender may not use its session; null if it may. Such a write changes nothing, not
    // even the session.
    private WriteAnswer? RefuseStranger(WriteRequest request, in AccessRules rules)
    {
        if (!_access.IsEnabled) return null;
        if (rules.Rights is null) return rules.Check(request)!.To(request);
        return request.Session == 0 || Sessions.IsOwnedBy(request.Session, rules.Rights.Owner)
            || HasBug(InjectedBugs.SessionOwnerIgnored)
                ? null
                : new WriteAnswer(request.Session, request.Number, WriteStatus.SessionUnknown, 0, []);
    }
}
