namespace RecoverKV.Client;

public sealed partial class RecoverKvClient
{
    /// <summary>The cluster's limits for a key and for a value, added together, in bytes.</summary>
    internal int MaxKeyAndValueBytes =>
        (int)Math.Min((long)View.MaxKeyBytes + View.MaxValueBytes, Contracts.ClientLimits.FrameBytesMost);
}
