using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

// R16: the users and roles, and how they decide on the writes of clients.
internal sealed partial class KeyValueState
{
    private readonly LeasedKeys _leasedKeys;
    private AccessState _access = AccessState.Empty;

    /// <summary>The users and roles as of <see cref="Applied"/>.</summary>
    internal AccessState Access => _access;

    /// <summary>The last expected uid that changes users or roles; an applied uid if there is none.</summary>
    internal Uid ExpectedAccessChange { get; private set; }

    /// <summary>What a principal may do as of <see cref="Applied"/>.</summary>
    internal AccessRules RulesFor(Principal? principal) => new(_access, principal, _leasedKeys);

    /// <summary>Called only when applying the log. Returns why the change failed, or null on success.</summary>
    internal Denial? Change(Uid uid, ChangeAccess change) => AccessEditor.Apply(ref _access, uid, change);

    // A session gets an owner as soon as the user exists, so that it stays valid when authentication is enabled.
    private long OwnerOf(WriteRequest request) => _access.IsEmpty ? 0 : _access.RightsOf(request.Principal)?.Owner ?? 0;

    // The response to a write whose sender may not use its session; null if it may. Such a write changes nothing, not
    // even the session.
    private WriteAnswer? RefuseNonOwner(WriteRequest request, in AccessRules rules)
    {
        if (!_access.IsEnabled) return null;
        if (rules.Rights is null) return rules.Check(request)!.To(request);
        return request.Session == 0 || Sessions.IsOwnedBy(request.Session, rules.Rights.Owner)
            ? null
            : new WriteAnswer(request.Session, request.Number, WriteStatus.SessionUnknown, 0, []);
    }
}
