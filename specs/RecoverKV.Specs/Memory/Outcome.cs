using Grpc.Core;
using RecoverKV.Client;

namespace RecoverKV.Specs.Memory;

internal enum OutcomeKind
{
    Served,

    /// <summary>An error that the manual promises when memory is short.</summary>
    Refused,

    /// <summary>One of the documented time limits has ended the call. That is allowed, but is no response.</summary>
    TimedOut,

    Undocumented,
}

/// <summary>How a call of a <see cref="GreedyClient"/> has ended.</summary>
internal sealed record Outcome(string Load, OutcomeKind Kind, string Text)
{
    private const long StreamAborted = 2;
    private const string ResponseLost = "the request was executed, but this node has no memory for its response now";

    public static Outcome Of(string load, Exception? failure) =>
        new(load, KindOf(load, failure), failure?.Message ?? "");

    private static OutcomeKind KindOf(string load, Exception? failure) => failure switch
    {
        null => OutcomeKind.Served,
        // The node aborts a call that sends or reads too slowly.
        _ when failure.GetBaseException() is HttpProtocolException { ErrorCode: StreamAborted } => OutcomeKind.TimedOut,
        // Large writes fill the key history before a long read ends.
        CompactedException => OutcomeKind.Refused,
        RpcException { Status: var status } => (load, status.StatusCode, status.Detail) switch
        {
            (_, StatusCode.ResourceExhausted, "etcdserver: too many requests")
                or ("transactions" or "original", StatusCode.Unknown, ResponseLost)
                or ("lists" or "watches", StatusCode.OutOfRange,
                    "etcdserver: mvcc: required revision has been compacted")
                or ("watches", StatusCode.Unavailable, "this node has no memory for the events now")
                or ("original", StatusCode.ResourceExhausted, _) => OutcomeKind.Refused,
            ("transactions", StatusCode.Unknown, var text) when text.StartsWith(
                "the request was applied at revision", StringComparison.Ordinal) => OutcomeKind.Refused,
            (_, StatusCode.Unavailable, "etcdserver: request timed out")
                or ("watches", StatusCode.Unavailable, "this node cannot serve watches now; use another one")
                or ("original", StatusCode.DeadlineExceeded, _) => OutcomeKind.TimedOut,
            // Its time ended before it could be sent. A broken connection has the same code.
            ("original", StatusCode.Unavailable, var text) when text.StartsWith(
                "The write was not applied", StringComparison.Ordinal) => OutcomeKind.TimedOut,
            _ => OutcomeKind.Undocumented,
        },
        _ => OutcomeKind.Undocumented,
    };
}
