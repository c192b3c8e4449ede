using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

public sealed partial class RecoverKvClient
{
    private MembershipRequests MembershipRequests => new(Map, _core.PendingRequests, _clock, _options.Deadline);

    /// <inheritdoc cref="MembershipRequests.SendAsync"/>
    internal Task<MembershipReply> SendMembershipAsync(MembershipRequest request, CancellationToken cancellation) =>
        ClientCall.Run(() => MembershipRequests.SendAsync(request, cancellation));
}
