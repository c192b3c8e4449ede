using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Akka.Serialization;

/// <summary>The sizes of Akka.Remote's frames. Akka drops a larger message with only a log line.</summary>
internal static class FrameSizes
{
    /// <summary>The most bytes that Akka's envelope, with its two actor paths, may add to a message.</summary>
    internal const int Envelope = 4 * 1024;

    /// <summary>The frame size of applications, which fits the replies of any node.</summary>
    internal static readonly int OfClients = For(ClientLimits.FrameBytesMost);

    /// <summary>Returns the frame size that fits every message of a node with this
    /// <c>recoverkv.frame-size</c>.</summary>
    /// <remarks>
    /// It is at least the default, which clients assume. The margin covers a watch event with the previous value: the
    /// node's frame has space for two values, but for only one key.
    /// </remarks>
    internal static int For(int nodeFrameSize) => Math.Max(nodeFrameSize, ClientLimits.FrameBytes) + 128 * 1024;
}
