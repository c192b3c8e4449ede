using RecoverKV.Actors.Gateway;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Pool;

/// <summary>The pool's requests to its own node. Each has a connection of its own, so replies need no ids.</summary>
/// <param name="connect">Connects to the gateway, given the receiver of replies.</param>
internal sealed class OwnGateway(Func<Action<IClientMessage>, LocalConnection> connect)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2), Poll = TimeSpan.FromMilliseconds(20);
    private const int MaxPolls = 250;

    /// <summary>Repeats a membership request for a few seconds while it is pending.</summary>
    public async Task<MembershipReply?> SendAsync(MembershipRequest request, CancellationToken stop)
    {
        for (var polls = 0; ; polls++)
        {
            var reply = await AskAsync<MembershipReply>(request, stop).ConfigureAwait(false);
            if (reply?.Status != MembershipStatus.Pending || polls == MaxPolls) return reply;
            await Task.Delay(Poll, stop).ConfigureAwait(false);
        }
    }

    /// <summary>The reply; null if there is none in time.</summary>
    public async Task<T?> AskAsync<T>(IClientMessage request, CancellationToken stop) where T : class
    {
        var reply = new TaskCompletionSource<IClientMessage>(TaskCreationOptions.RunContinuationsAsynchronously);
        connect(message => reply.TrySetResult(message)).Send(request);
        try
        {
            return await reply.Task.WaitAsync(Timeout, stop).ConfigureAwait(false) as T;
        }
        catch (TimeoutException)
        {
            return null;
        }
    }
}
