using RecoverKV.Actors.Requests;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// R16: the one check of what a principal may do. Each method returns why a request is refused, or null if it is
/// allowed. While authentication is disabled everything is allowed; otherwise only what a rule here allows.
/// </summary>
/// <param name="state">The users and roles.</param>
/// <param name="principal">The caller; null for an anonymous client.</param>
/// <param name="leases">The keys of the leases. Without them leases are not checked, which is only enough to refuse a
/// write early.</param>
internal readonly struct AccessRules(AccessState state, Principal? principal, LeasedKeys? leases = null)
{
    /// <summary>Why <see cref="WritesReservedKeys"/> refuses a write.</summary>
    public const string ReservedKeys =
        "keys that start with a NUL byte followed by \"grpc-\" are reserved for the gRPC endpoint";

    private const string Reading = "read", Writing = "write";

    /// <summary>
    /// The principal's rights; null if authentication is disabled or the principal is not a current user.
    /// </summary>
    public Rights? Rights { get; } = state.IsEnabled ? state.RightsOf(principal) : null;

    private Denial NoUser => principal switch
    {
        null or { Name.Length: 0 } =>
            new Denial(AccessError.Unauthenticated, $"authentication is enabled, and {Refusals.NotLoggedIn}"),
        { Login: 0 } => new Denial(AccessError.PermissionDenied, $"permission denied: there is no {principal}"),
        _ => new Denial(
            AccessError.LoginEnded, $"the login of {principal} has ended: its password changed, or it was deleted"),
    };

    /// <summary>Whether a write changes keys of the reserved prefix without being allowed to. That holds with
    /// authentication disabled too.</summary>
    public static bool WritesReservedKeys(Principal principal, WriteRequest request) =>
        principal.Kind is not (PrincipalKind.GrpcEndpoint or PrincipalKind.Node)
        && (request.Command is { } command ? ReservedPrefix.Broken(command) : ReservedPrefix.Broken(request.Operations))
            is not null;

    /// <summary>Whether a node changes the catalogue of key spaces, which it may even in a full store. Such a write is
    /// small, and deleting or moving a space may be the only way to free memory or the disk.</summary>
    public static bool ChangesCatalogue(Principal principal, WriteRequest request) => principal == Principal.Node
        && request.Command is Transaction { Then: [TransactionOperation.Put first, ..] }
        && first.Key.Bytes.Span.StartsWith("\0grpc-pool/"u8);

    /// <summary>Checks a requirement, except for permissions on keys.</summary>
    /// <param name="requirement">The requirement.</param>
    /// <param name="action">What is asked for, as a verb phrase.</param>
    public Denial? Check(Requirement requirement, string action) =>
        !state.IsEnabled || requirement == Requirement.Nothing ? null
        : Rights is null ? NoUser
        : requirement is Requirement.User or Requirement.Permissions ? null
        : requirement == Requirement.Root ? Rights.IsRoot ? null : Deny($"needs the role root to {action}")
        : requirement == Requirement.Backup
            ? Rights.MayBackUp ? null : Deny($"needs the role root to {action}, or the role {Principal.BackupRole}")
        : Deny($"may not {action}");

    /// <summary>Both branches of a transaction are checked, so that a refusal does not reveal which one
    /// applies.</summary>
    public Denial? Check(WriteRequest request)
    {
        if (!state.IsEnabled) return null;
        var action = request.Command is Compact ? "compact the key history"
            : request.Command is ChangeAccess ? "change users and roles"
            : "make this write";
        return Check(request.Command.Needs(), action) ?? request.Command switch
        {
            null => Check(request.Operations, request.ReturnPrevious),
            Transaction transaction => Check(transaction),
            RevokeLease revoke => CheckWriting(revoke.Lease),
            _ => null,
        };
    }

    public Denial? Check(Read read)
    {
        if (!state.IsEnabled) return null;
        if (Rights is null) return NoUser;
        foreach (var key in read.Keys)
            if (Check(Rights.Readable, key, Reading) is { } denial) return denial;
        return null;
    }

    /// <summary>A scan of a range that can hold no key shows only the revision, as the status does.</summary>
    public Denial? Check(ScanRequest scan) => scan.History switch
    {
        null when scan.Range.IsEmpty => null,
        { AsWriter: true } query when state.IsEnabled => Check(Operation.Delete(scan.Range))
            ?? (query.Question == HistoryQuestion.Window ? null : CheckReading(scan.Range)),
        _ => CheckReading(scan.Range),
    };

    /// <summary>Checks a scan or a watch. Every key that the range can hold counts, existing or not.</summary>
    public Denial? CheckReading(KeyRange range) =>
        !state.IsEnabled ? null : Rights is null ? NoUser : Check(Rights.Readable, range, Reading);

    /// <summary>A list is not refused for its leases; <see cref="MaySee"/> filters it.</summary>
    public Denial? Check(LeaseRequest request)
    {
        if (!state.IsEnabled) return null;
        if (Rights is null) return NoUser;
        if (request.Question == LeaseQuestion.List) return null;
        foreach (var lease in request.Leases)
        {
            var denial = request.Question == LeaseQuestion.KeepAlive ? CheckWriting(lease)
                : MaySee(lease) ? null
                : DenyLease(lease, Reading);
            if (denial is not null) return denial;
        }

        return null;
    }

    /// <summary>Whether the principal may read every key of a lease.</summary>
    public bool MaySee(long lease) =>
        !state.IsEnabled || (Rights is not null && leases?.AreReadable(lease, Rights) != false);

    /// <summary>A user may show itself and its own roles.</summary>
    public Denial? Check(AccessRequest request)
    {
        var requirement = request.Needs();
        var isOwn = request.Question == AccessQuestion.User
            ? Rights?.User?.Name == request.Name
            : Rights?.User?.Roles.Contains(request.Name) == true;
        if (requirement == Requirement.Permissions && !isOwn) requirement = Requirement.Root;
        return Check(requirement, "show other users and roles");
    }

    private Denial? Check(WriteOperation[] operations, bool returnsPrevious)
    {
        foreach (ref readonly var operation in operations.AsSpan())
        {
            // Whether a condition holds, and whether a value is a number, say something about the key.
            var reads = returnsPrevious || operation.ExpectedUid is not null
                || operation.Kind is not (OperationKind.Put or OperationKind.Delete);
            var denial = (reads ? Check(Rights!.Readable, operation.Key, Reading) : null)
                ?? (operation.Kind == OperationKind.Check ? null : Check(Rights!.Writable, operation.Key, Writing));
            if (denial is not null) return denial;
        }

        return null;
    }

    /// <summary>Checks the conditions and both branches.</summary>
    public Denial? Check(Transaction transaction)
    {
        if (!state.IsEnabled) return null;
        for (var i = 0; i < transaction.Conditions.Count; i++)
            if (CheckReading(transaction.Conditions[i].Range) is { } denial) return denial;
        return Check(transaction.Then) ?? Check(transaction.Else);
    }

    private Denial? Check(IReadOnlyList<TransactionOperation> operations)
    {
        for (var i = 0; i < operations.Count; i++)
            if (Check(operations[i]) is { } denial) return denial;
        return null;
    }

    private Denial? Check(TransactionOperation operation) => operation switch
    {
        TransactionOperation.Put or TransactionOperation.Delete when Rights is null => NoUser,
        TransactionOperation.Put put => Check(Rights!.Writable, put.Key, Writing)
            ?? (put.ReturnPrevious ? Check(Rights.Readable, put.Key, Reading) : null)
            ?? (put.Lease != 0 ? CheckWriting(put.Lease) : null),
        TransactionOperation.Delete delete => Check(Rights!.Writable, delete.Range, Writing)
            ?? (delete.ReturnPrevious ? CheckReading(delete.Range) : null),
        TransactionOperation.Read read => CheckReading(read.Query.Range),
        TransactionOperation.Nested nested => Check(nested.Transaction),
        _ => Deny("may not run this operation"),
    };

    private Denial? CheckWriting(long lease) =>
        leases?.AreWritable(lease, Rights!) == false ? DenyLease(lease, Writing) : null;

    private Denial? Check(RangeSet allowed, Key key, string verb) =>
        allowed.Contains(key.Bytes.Span) ? null : Deny($"may not {verb} {KeyText.Of(key)}");

    private Denial? Check(RangeSet allowed, KeyRange range, string verb) =>
        allowed.Covers(range) ? null : Deny($"may not {verb} {KeyText.Of(range)}");

    private Denial DenyLease(long lease, string verb) =>
        Deny(FormattableString.Invariant($"may not {verb} all keys of lease {lease}"));

    private Denial Deny(string what) => new(AccessError.PermissionDenied, $"permission denied: {principal} {what}");
}
