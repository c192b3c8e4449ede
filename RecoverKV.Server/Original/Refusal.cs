using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Original;

/// <summary>A call asks for what this client may not have, or for what makes no sense.</summary>
internal sealed class RefusalException(StatusCode code, string message) : Exception(message)
{
    public StatusCode Code { get; } = code;
}

/// <summary>The gRPC status of a call that failed.</summary>
internal static class Refusal
{
    public static RefusalException UnknownClient(string id) => new(StatusCode.NotFound,
        $"unknown client \"{id}\"; call initLBState first");

    /// <summary>The error for a response that there is no memory for, or, given null, for such a request.</summary>
    public static RpcException NoMemory(HttpContext http, IMessage? response) =>
        response is not null && http.Request.Path.Value!.EndsWith("/setValue", StringComparison.Ordinal)
            ? RpcCall.ResponseLost
            : RpcCall.Error(StatusCode.ResourceExhausted, "too many requests and responses in flight; retry later");

    /// <summary>The status that tells of a failure; <see cref="StatusCode.Internal"/>: of one that should not happen.
    /// </summary>
    public static Status StatusOf(Exception failure, bool isLate) => failure switch
    {
        RefusalException refusal => new(refusal.Code, refusal.Message),
        InvalidRequestException => new(StatusCode.InvalidArgument, failure.Message),
        StoreFullException => new(StatusCode.ResourceExhausted, failure.Message),
        AuthenticationFailedException =>
            new(StatusCode.Unauthenticated, Refusals.NamingSetting(failure.Message, "recoverkv.grpc.user")),
        PermissionDeniedException => new(StatusCode.PermissionDenied, failure.Message),
        NotDoneException { Refused: true } => new(StatusCode.FailedPrecondition, failure.Message),
        NotDoneException => new(StatusCode.Unavailable, failure.Message),
        // To UNAVAILABLE a client may answer by calling again; whether that does it twice is not known here.
        OutcomeUnknownException => new(StatusCode.DeadlineExceeded, failure.Message),
        OperationCanceledException when isLate => new(StatusCode.DeadlineExceeded, "deadline exceeded"),
        OperationCanceledException or ObjectDisposedException => new(StatusCode.Cancelled, "the request was canceled"),
        _ => new(StatusCode.Internal, FailureText.Describe(failure)),
    };
}
