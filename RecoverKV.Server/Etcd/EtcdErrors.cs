using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>etcd's errors. Its clients recognize them by their exact text, so nothing may be added to one.</summary>
internal static class EtcdErrors
{
    public static RpcException EmptyKey => Server(StatusCode.InvalidArgument, "key is not provided");
    public static RpcException KeyNotFound => Server(StatusCode.InvalidArgument, "key not found");
    public static RpcException ValueProvided => Server(StatusCode.InvalidArgument, "value is provided");
    public static RpcException LeaseProvided => Server(StatusCode.InvalidArgument, "lease is provided");
    public static RpcException TooManyOps => Server(StatusCode.InvalidArgument, "too many operations in txn request");
    public static RpcException DuplicateKey => Server(StatusCode.InvalidArgument, "duplicate key given in txn request");
    public static RpcException InvalidSort => Server(StatusCode.InvalidArgument, "invalid sort option");
    public static RpcException TooLarge => Server(StatusCode.InvalidArgument, "request is too large");
    public static RpcException Compacted => Server(StatusCode.OutOfRange, "mvcc: required revision has been compacted");
    public static RpcException Future => Server(StatusCode.OutOfRange, "mvcc: required revision is a future revision");
    public static RpcException NoSpace => Server(StatusCode.ResourceExhausted, "mvcc: database space exceeded");
    public static RpcException LeaseNotFound => Server(StatusCode.NotFound, "requested lease not found");
    public static RpcException LeaseExists => Server(StatusCode.FailedPrecondition, "lease already exists");
    public static RpcException LeaseTooLong => Server(StatusCode.OutOfRange, "too large lease TTL");
    public static RpcException NotLeader => Server(StatusCode.FailedPrecondition, "not leader");
    public static RpcException BadTransferee => Server(StatusCode.FailedPrecondition, "bad leader transferee");
    public static RpcException TooManyRequests => Server(StatusCode.ResourceExhausted, "too many requests");
    public static RpcException AuthDisabled => Server(StatusCode.FailedPrecondition, "authentication is not enabled");
    public static RpcException MemberNotFound => Server(StatusCode.NotFound, "member not found");
    public static RpcException BadMemberUrls => Server(StatusCode.InvalidArgument, "given member URLs are invalid");
    public static RpcException PeerUrlExists => Server(StatusCode.FailedPrecondition, "Peer URLs already exists");
    public static RpcException Stopped => Server(StatusCode.Unavailable, "server stopped");
    public static RpcException UserEmpty => Server(StatusCode.InvalidArgument, "user name is empty");
    public static RpcException RoleEmpty => Server(StatusCode.InvalidArgument, "role name is empty");
    public static RpcException InvalidToken => Server(StatusCode.Unauthenticated, "invalid auth token");
    public static RpcException PermissionDenied => Server(StatusCode.PermissionDenied, "permission denied");
    public static RpcException PermissionNotGiven => Server(StatusCode.InvalidArgument, "permission not given");
    public static RpcException InvalidAuthManagement => Server(StatusCode.InvalidArgument, "invalid auth management");

    public static RpcException AuthFailed =>
        Server(StatusCode.InvalidArgument, "authentication failed, invalid user ID or password");

    public static RpcException PermissionNotGranted =>
        Server(StatusCode.FailedPrecondition, "permission is not granted to the role");

    public static RpcException NotEnoughStartedMembers =>
        Server(StatusCode.FailedPrecondition, "re-configuration failed due to not enough started members");

    public static RpcException LearnerNotReady =>
        Server(StatusCode.FailedPrecondition, "can only promote a learner member which is in sync with leader");

    /// <summary>The request was not applied, because this node knows no sequencer.</summary>
    public static RpcException NoLeader => Server(StatusCode.Unavailable, "no leader");

    /// <summary>The node is busy or starting. A write may or may not be applied.</summary>
    public static RpcException TimedOut => Server(StatusCode.Unavailable, "request timed out");

    /// <summary>An error that etcd does not have, or that it reports without its prefix.</summary>
    public static RpcException Other(StatusCode code, string message) => new(new Status(code, message));

    /// <summary>A learner's refusal. A Go client tries another endpoint only on the code of its own version, which
    /// changed in 3.6.</summary>
    /// <param name="clientVersion">The call's <c>client-api-version</c>, which only Go clients send.</param>
    public static RpcException NotForLearner(string? clientVersion) => Server(
        System.Version.TryParse(clientVersion, out var version) && version >= new System.Version(3, 6)
            ? StatusCode.FailedPrecondition
            : StatusCode.Unavailable,
        "rpc not supported for learner");

    /// <summary>The error for a response that there is no memory for, or, given null, for such a request. A client
    /// resumes a watch after UNAVAILABLE.</summary>
    public static RpcException NoMemory(IMessage? response) => response switch
    {
        null or Api.RangeResponse => TooManyRequests,
        Api.WatchResponse => Other(StatusCode.Unavailable, "this node has no memory for the events now"),
        _ => RpcCall.ResponseLost,
    };

    /// <summary>The error for a call that has failed; null if it could not reach the sequencer.</summary>
    public static RpcException? Of(RecoverKvException failure) => failure switch
    {
        NotDoneException { AccessError: not AccessError.None and var error } => Of(error, failure.Message),
        StoreFullException => NoSpace,
        LeaseUnknownException => LeaseNotFound,
        LeaseExistsException => LeaseExists,
        CompactedException => Compacted,
        RevisionUnknownException => Future,
        KeyUnknownException => KeyNotFound,
        InvalidRequestException => Other(StatusCode.InvalidArgument, failure.Message),
        NotDoneException => null,
        _ => TimedOut,
    };

    /// <summary>The error for a request that the node has refused as invalid.</summary>
    public static RpcException Of(AccessError error, string? text) => error switch
    {
        AccessError.Unauthenticated => UserEmpty,
        AccessError.LoginEnded => InvalidToken,
        AccessError.PermissionDenied => PermissionDenied,
        AccessError.UserExists => Server(StatusCode.FailedPrecondition, "user name already exists"),
        AccessError.UserUnknown => Server(StatusCode.FailedPrecondition, "user name not found"),
        AccessError.RoleExists => Server(StatusCode.FailedPrecondition, "role name already exists"),
        AccessError.RoleUnknown => Server(StatusCode.FailedPrecondition, "role name not found"),
        AccessError.RoleNotGranted => Server(StatusCode.FailedPrecondition, "role is not granted to the user"),
        AccessError.PermissionNotGranted => PermissionNotGranted,
        AccessError.RootUserMissing => Server(StatusCode.FailedPrecondition, "root user does not exist"),
        AccessError.RootRoleMissing => Server(StatusCode.FailedPrecondition, "root user does not have root role"),
        AccessError.RootRequired => InvalidAuthManagement,
        _ => Other(StatusCode.InvalidArgument, text ?? "the request is invalid"),
    };

    /// <summary>Whether two errors are the same.</summary>
    public static bool Is(this RpcException error, RpcException other) => error.Status.Detail == other.Status.Detail;

    /// <summary>Whether an error says that the caller is not who it claims, or may not do this.</summary>
    public static bool IsRefusal(this RpcException error) =>
        error.Is(PermissionDenied) || error.Is(UserEmpty) || error.Is(InvalidToken);

    /// <summary>An error as the reason for canceling a watch, where etcd has Go's format of it.</summary>
    public static string CancelReason(RpcException error) =>
        $"rpc error: code = {error.StatusCode} desc = {error.Status.Detail}";

    private static RpcException Server(StatusCode code, string message) => Other(code, $"etcdserver: {message}");
}
