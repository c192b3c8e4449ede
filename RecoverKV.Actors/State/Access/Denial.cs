using RecoverKV.Actors.Requests;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R16: why a request is refused, or why a change of users and roles failed.</summary>
/// <param name="Error">The reason.</param>
/// <param name="Text">The reason as one line of text. It names only keys that the request contains.</param>
internal sealed record Denial(AccessError Error, string Text)
{
    /// <summary>The response to a write that is refused without being executed. R9: a release is no request of
    /// the user, so its refusal has no error for the audit log.</summary>
    public WriteAnswer To(WriteRequest request) => request.IsRelease
        ? new(request.Session, request.Number, WriteStatus.SessionUnknown, 0, [])
        : new(request.Session, request.Number, WriteStatus.Invalid, 0, [], Text, Error: Error);

    public ReadAnswer To(Read read) => new(read.Id, ReadStatus.Invalid, [], 0, Text, Error);

    public WatchAnswer ToWatch(long id) => new(id, WatchStatus.Invalid, [], 0, Text, Error);

    /// <summary>The reply to a request that is denied as a whole.</summary>
    public TReply To<TReply>(IClientMessage request) => (TReply)request.Refusal(AsRefusal())!;

    public RequestRefusal AsRefusal() => RequestRefusal.Denied(Text, Error);
}
