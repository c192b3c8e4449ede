using Grpc.Core;
using RecoverKV.Client;

namespace RecoverKV.Host.Etcd;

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
    public static RpcException NotForLearner => Server(StatusCode.Unavailable, "rpc not supported for learner");
    public static RpcException Stopped => Server(StatusCode.Unavailable, "server stopped");

    public static RpcException NotEnoughStartedMembers =>
        Server(StatusCode.FailedPrecondition, "re-configuration failed due to not enough started members");

    public static RpcException LearnerNotReady =>
        Server(StatusCode.FailedPrecondition, "can only promote a learner member which is in sync with leader");

    /// <summary>The request was not applied, because the cluster could not be reached in time.</summary>
    public static RpcException NoLeader => Server(StatusCode.Unavailable, "no leader");

    /// <summary>The write may or may not be applied.</summary>
    public static RpcException TimedOut => Server(StatusCode.Unavailable, "request timed out");

    /// <summary>An error that etcd does not have, or that it reports without its prefix.</summary>
    public static RpcException Other(StatusCode code, string message) => new(new Status(code, message));

    /// <summary>The error for a failure of the native client.</summary>
    public static RpcException Of(RecoverKvException failure) => failure switch
    {
        StoreFullException => NoSpace,
        LeaseUnknownException => LeaseNotFound,
        LeaseExistsException => LeaseExists,
        CompactedException => Compacted,
        RevisionUnknownException => Future,
        KeyUnknownException => KeyNotFound,
        InvalidRequestException => Other(StatusCode.InvalidArgument, failure.Message),
        NotDoneException => NoLeader,
        _ => TimedOut,
    };

    private static RpcException Server(StatusCode code, string message) => Other(code, $"etcdserver: {message}");
}
