using System.Text.Json.Nodes;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Differential;

/// <summary>A store as the comparison sees it: etcd, and what shall mean the same. One request at a time.</summary>
internal interface IStore : IAsyncDisposable
{
    /// <summary>Does what is asked, and answers.</summary>
    Task<Answer> DoAsync(Request request);

    /// <summary>Begins a watch: it is told of all that is done from now on.</summary>
    Task<IEvents> WatchAsync(WatchRequest request, string? user);
}

/// <summary>What a watch is told.</summary>
internal interface IEvents : IAsyncDisposable
{
    /// <summary>What it has been told since the last call, up to a change of this revision, which must have been made:
    /// waits for it, but not for ever.</summary>
    Task<Told> TakeAsync(long revision);
}

/// <summary>What a watch was told since it was last looked at.</summary>
/// <param name="Changes">In their order.</param>
/// <param name="Compacted">It has ended, as history begins with this revision; 0: it goes on.</param>
/// <param name="Refusal">There is no watch, and why.</param>
/// <param name="Wire">With etcd's API, the whole responses that created and canceled the watch.</param>
internal sealed record Told(
    IReadOnlyList<WatchChange> Changes, long Compacted = 0, Refusal? Refusal = null, string? Wire = null);

/// <summary>Something that is asked of both stores. The set is closed.</summary>
internal abstract record Request
{
    /// <summary>The user and the role that may do everything.</summary>
    public const string Root = "root";

    private Request()
    {
    }

    /// <summary>Whose latest token goes with the request; null for none.</summary>
    public string? User { get; init; } = Root;

    /// <summary>A put, a deletion, a read or a transaction.</summary>
    public sealed record Operate(TransactionOperation Operation) : Request;

    /// <summary>Something about a lease, or a compaction.</summary>
    public sealed record Order(Command Command) : Request;

    /// <summary>How a lease is, with its keys.</summary>
    public sealed record ShowLease(long Lease) : Request;

    /// <summary>Which leases there are.</summary>
    public sealed record ListLeases : Request;

    /// <summary>A request of etcd's Auth service, with its path in the JSON gateway after <c>auth/</c>.</summary>
    public sealed record Auth(string Path, JsonObject Body) : Request
    {
        /// <summary>The user or role that it names.</summary>
        public string Name => (string)Body["name"]!;
    }
}

/// <summary>The answer to a request.</summary>
/// <param name="Refusal">Why it was not done; null if it was.</param>
/// <param name="Revision">The store's, afterwards; 0 with a refusal.</param>
/// <param name="Outcome">What an operation did, or read.</param>
/// <param name="Leases">The leases that were asked for.</param>
/// <param name="Wire">With etcd's API, the whole response or error.</param>
internal sealed record Answer(
    Refusal? Refusal, long Revision = 0, OperationOutcome? Outcome = null, IReadOnlyList<LeaseState>? Leases = null,
    string? Wire = null);

/// <summary>Why something is not done.</summary>
internal enum Refusal
{
    Compacted,
    RevisionUnknown,
    KeyUnknown,
    LeaseUnknown,
    LeaseExists,
    LeaseTooLong,
    KeyEmpty,
    KeyTwice,
    ValueGiven,
    LeaseGiven,
    TooManyOperations,
    RangeEmpty,
    PermissionDenied,
    UserEmpty,
    InvalidToken,
    LoginFailed,
    AuthDisabled,
    UserExists,
    UserUnknown,
    RoleEmpty,
    RoleExists,
    RoleUnknown,
    RoleNotGranted,
    PermissionNotGranted,
    NoRootUser,
    NoRootRole,
    RootNeeded,
}
