using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

public sealed partial class RecoverKvClient
{
    /// <summary>The cluster's limits for a key and for a value, added together, in bytes.</summary>
    internal int MaxKeyAndValueBytes =>
        (int)Math.Min((long)View.MaxKeyBytes + View.MaxValueBytes, ClientLimits.FrameBytesMost);

    /// <summary>Passes on the refusal of a request, and asks for a view in case the limits have been raised.</summary>
    private InvalidRequestException Refuse(InvalidRequestException broken)
    {
        Map.WantView();
        return broken;
    }

    /// <summary>Whether all nodes are known to support a version of the peer protocol. It takes up to a second to
    /// return false.</summary>
    internal Task<bool> AllNodesSupportAsync(int version, CancellationToken cancellation) => ClientCall.Run(async () =>
    {
        for (var round = 0; round < 20 && View.CommonVersion < version; round++)
        {
            foreach (var node in Map.Table!.Nodes) _connections.Send(node.Where, new ClusterViewRequest(0));
            await Loop.DelayAsync(50, cancellation).ConfigureAwait(false);
        }

        return View.CommonVersion >= version;
    });
}
