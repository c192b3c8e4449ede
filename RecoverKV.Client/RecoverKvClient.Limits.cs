using RecoverKV.Client.Contracts;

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
}
