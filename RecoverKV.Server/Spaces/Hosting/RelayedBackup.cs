using System.Runtime.CompilerServices;
using Google.Protobuf;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Spaces.Links;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>
/// The backup of a key space as the controller relays it to the pool's root. Its messages are a header and then the
/// parts. A part may fill a frame, and the relay adds to that, so each message is cut into slices. A slice starts with
/// a byte that is 1 if it ends its message. An empty response means that the slice is not ready.
/// </summary>
internal static class RelayedBackup
{
    /// <summary>Asks for a slice. The first one starts the transfer, and the latest can be asked for again.</summary>
    public sealed record Pull(Guid Transfer, int Index);

    public sealed record Header(Guid Cluster, long At, byte[] Membership);

    public static async IAsyncEnumerable<byte[]> SliceAsync(
        IAsyncEnumerable<(BackupInfo Info, StateChunk Chunk)> parts, int sliceBytes)
    {
        var isFirst = true;
        await foreach (var (info, chunk) in parts)
        {
            var part = StateCodec.Encode(chunk);
            byte[][] messages = isFirst ? [HeaderOf(info), part] : [part];
            isFirst = false;
            foreach (var message in messages)
            {
                var rest = message.AsMemory();
                for (; rest.Length > sliceBytes; rest = rest[sliceBytes..])
                    yield return [0, .. rest.Span[..sliceBytes]];
                yield return [1, .. rest.Span];
            }
        }
    }

    /// <summary>As <see cref="StateParts"/>, but through a client of the default space.</summary>
    public static async IAsyncEnumerable<(BackupInfo Info, StateChunk Chunk)> ReadAsync(
        RecoverKvClient client, string space, string node, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var pull = new Pull(Guid.NewGuid(), 0);
        var header = NodeJson.Decode<Header>(await ReadMessageAsync());
        var view = Membership.Parser.ParseFrom(header.Membership);
        while (true)
        {
            var chunk = StateCodec.DecodeChunk(await ReadMessageAsync());
            var info = new BackupInfo(
                header.Cluster, new Uid(header.At), chunk.Totals, view.FrameSize, view.ReadRoster());
            yield return (info, chunk);
            if (chunk.Next is null) break;
        }

        async Task<byte[]> ReadMessageAsync()
        {
            for (List<byte> message = []; ;)
            {
                var slice = await client.RelayBackupAsync(space, node, NodeJson.Encode(pull), cancellation);
                if (slice.Length == 0) continue;
                pull = pull with { Index = pull.Index + 1 };
                message.AddRange(slice.AsSpan(1));
                if (slice[0] == 1) return [.. message];
            }
        }
    }

    private static byte[] HeaderOf(BackupInfo info) => NodeJson.Encode(
        new Header(info.Cluster, info.At.Value, Membership.Of(info.FrameSize, info.Roster).ToByteArray()));
}
