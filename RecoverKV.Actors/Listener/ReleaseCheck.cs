using System.Buffers.Binary;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Listener;

/// <summary>Keeps the connections of nodes older than 0.3.0 from Akka. Their handshake requests equal those of 0.3.0,
/// and only their responses differ, so a peer without the <see cref="NodeHandshake.ReleaseMark"/> is probed at the
/// address that it announces. Thread-safe.</summary>
internal sealed class ReleaseCheck(ListenerContext context, PeerConnector connector, RateLimitedLog log)
{
    /// <summary>Returns the connection if it may be used, and otherwise closes it.</summary>
    public async Task<AcceptedConnection?> FilterAsync(
        AcceptedConnection? accepted, FrameReader incoming, CancellationToken limit)
    {
        if (accepted is not { Request: { Role: Role.Node or Role.Pool, Space: "" } }) return accepted;
        try
        {
            if (PeerFilter.AnnouncedIn(await PeekAsync(accepted.Stream, incoming, limit).ConfigureAwait(false))
                is { } address)
            {
                await connector.ProbeAsync(address).ConfigureAwait(false);
                return accepted;
            }
        }
        catch (Exception e) when (PeerConnector.IsFailure(e) || e is FormatException)
        {
            // An unreachable peer could get no replies either, and it connects again.
            if (PeerConnector.IsRejection(e))
            {
                context.Refused(e.Message);
                log.Add(LogEvents.PeerRejected, e.Message);
            }
        }

        await accepted.Stream.DisposeAsync().ConfigureAwait(false);
        incoming.Dispose();
        return null;
    }

    // The first frame stays in the reader, for Akka. Empty if it is too long, or the connection ends.
    private static async Task<byte[]> PeekAsync(Stream stream, FrameReader incoming, CancellationToken limit)
    {
        uint length;
        while (!BinaryPrimitives.TryReadUInt32LittleEndian(incoming.Unread, out length)
            || incoming.Unread.Length - Frame.Header < length)
        {
            if (length > HandshakeRequest.MaxLength
                || await stream.ReadAsync(incoming.GetMemory(), limit).ConfigureAwait(false) is not (> 0 and var bytes))
                return [];
            incoming.Received(bytes);
        }

        return incoming.Unread.Slice(Frame.Header, (int)length).ToArray();
    }
}
