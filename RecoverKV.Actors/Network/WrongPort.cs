using System.Buffers.Binary;
using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>Tells a client that it has connected to the wrong port of a node. The response is in the client's own
/// protocol, which is recognized by the first bytes.</summary>
internal static class WrongPort
{
    private const int Http2Header = 9;
    private const byte Headers = 1, Settings = 4;
    private const byte Acknowledge = 1, EndStreamAndHeaders = 5;

    private static ReadOnlySpan<byte> Http2Preface => "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8;

    /// <summary>Whether the bytes begin the handshake of a native client or a node.</summary>
    public static bool IsNative(ReadOnlySpan<byte> first) =>
        first.Length > Frame.Header && first[Frame.Header..].StartsWith("\n\trecoverkv"u8);

    /// <summary>Whether the bytes begin a connection of HTTP/2, as that of a gRPC client.</summary>
    public static bool IsHttp2(ReadOnlySpan<byte> first) => first.StartsWith(Http2Preface);

    /// <summary>Whether the bytes begin a request of HTTP/1.</summary>
    public static bool IsHttp1(ReadOnlySpan<byte> first) =>
        first.IndexOfAnyExceptInRange((byte)'A', (byte)'Z') is >= 3 and var end && first[end..].StartsWith(" /"u8);

    /// <summary>What an HTTP or gRPC client is told: what this port is, and which ports are for it.</summary>
    public static string MessageForHttp(string port, NodeSettings settings) =>
        $"this is {port} of a RecoverKV node; "
        + (settings.Etcd.Enabled ? $"etcd's API is on port {settings.Etcd.Port}" : "etcd's API is off")
        + (settings.Grpc.Enabled ? $", the original's gRPC service is on port {settings.Grpc.Port}" : "")
        + (settings.Http.Enabled ? $", and the HTTP port is {settings.Http.Port}" : ", and the HTTP port is off");

    /// <summary>Refuses the handshake of a native client or a node.</summary>
    /// <param name="stream">The connection.</param>
    /// <param name="port">What this port is, such as "the HTTP port".</param>
    /// <param name="native">The address of the native port.</param>
    /// <param name="limit">Ends the wait.</param>
    public static Task TellNativeAsync(Stream stream, string port, string native, CancellationToken limit) =>
        Handshake.SendAsync(
            stream, new HandshakeResponse(0, $"this is {port}; use the native port, {native}").Encode(), limit);

    /// <summary>Responds with an error if the bytes that have been read are those of an HTTP or gRPC client, and waits
    /// for it to close the connection. Closing first could reset the connection, and lose the response.</summary>
    /// <param name="input">What the client sends after the first bytes.</param>
    /// <param name="output">Where the response goes.</param>
    /// <param name="first">The first bytes.</param>
    /// <param name="message">Printable ASCII.</param>
    /// <param name="limit">Ends the wait.</param>
    public static async Task TellHttpAsync(
        Stream input, Stream output, byte[] first, string message, CancellationToken limit)
    {
        if (IsHttp2(first))
        {
            var unread = first.AsMemory(Http2Preface.Length);
            await FailCallAsync(input, output, unread, message, limit).ConfigureAwait(false);
        }
        else if (IsHttp1(first))
        {
            var response = "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n"
                + FormattableString.Invariant($"Content-Length: {message.Length + 1}\r\n\r\n{message}\n");
            await output.WriteAsync(Encoding.ASCII.GetBytes(response), limit).ConfigureAwait(false);
        }
        else
        {
            return;
        }

        await input.CopyToAsync(Stream.Null, 1024, limit).ConfigureAwait(false);
    }

    // A gRPC client shows the status of a call, but not why a connection was closed. It retries UNAVAILABLE silently.
    private static async Task FailCallAsync(
        Stream input, Stream output, ReadOnlyMemory<byte> unread, string message, CancellationToken limit)
    {
        byte[] settings = [.. Http2Frame(Settings, 0, 0, []), .. Http2Frame(Settings, Acknowledge, 0, [])];
        await output.WriteAsync(settings, limit).ConfigureAwait(false);
        var header = new byte[Http2Header];
        while (true)
        {
            await ReadAsync(header).ConfigureAwait(false);
            if (header[3] == Headers) break;
            // Only short frames, such as settings, precede the first call.
            if (header[0] != 0 || header[1] != 0) return;
            await ReadAsync(new byte[header[2]]).ConfigureAwait(false);
        }

        const string failedPrecondition = "9";
        byte[] fields =
        [
            .. Field(":status", "200"), .. Field("content-type", "application/grpc"),
            .. Field("grpc-status", failedPrecondition), .. Field("grpc-message", message),
        ];
        var call = BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(5));
        await output.WriteAsync(Http2Frame(Headers, EndStreamAndHeaders, call, fields), limit).ConfigureAwait(false);

        ValueTask ReadAsync(Memory<byte> buffer)
        {
            var known = Math.Min(unread.Length, buffer.Length);
            unread[..known].CopyTo(buffer);
            unread = unread[known..];
            return input.ReadExactlyAsync(buffer[known..], limit);
        }
    }

    private static byte[] Http2Frame(byte type, byte flags, int stream, byte[] payload)
    {
        byte[] frame = [0, (byte)(payload.Length >> 8), (byte)payload.Length, type, flags, 0, 0, 0, 0, .. payload];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(5), stream);
        return frame;
    }

    // HPACK's literal field without indexing.
    private static byte[] Field(string name, string value) => [0, .. Literal(name), .. Literal(value)];

    // A length from 127 to 254 takes two bytes.
    private static byte[] Literal(string text)
    {
        var bytes = Encoding.ASCII.GetBytes(text, 0, Math.Min(text.Length, 254));
        return bytes.Length < 127 ? [(byte)bytes.Length, .. bytes] : [127, (byte)(bytes.Length - 127), .. bytes];
    }
}
