using System.Buffers.Binary;
using Google.Protobuf;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Archive.Stores;
using Membership = RecoverKV.Server.Archive.Format.Membership;

namespace RecoverKV.Fuzz;

/// <summary>The contents of a snapshot with one part, and of a segment with the one entry after it. Whatever they are,
/// a restore finds them with valid seals.</summary>
internal sealed record SmallArchive(Point Start, byte[] Manifest, byte[] Part, byte[] Segment)
{
    /// <summary>The session that is open in the snapshot.</summary>
    public const long Session = 1;

    private static readonly Membership Members = Membership.Of(4 << 20, new Roster
    {
        Version = 2,
        BasedOn = Epoch.Zero,
        Nodes = [new(new NodeId("n1"), "127.0.0.1:1")],
        MaxKeyBytes = 1024,
        MaxValueBytes = 1024,
    });

    /// <summary>Has keys, their history, a lease, a session and a role.</summary>
    public static SmallArchive Valid { get; } = Create();

    /// <summary>A segment with one entry.</summary>
    public static byte[] SegmentOf(ReadOnlySpan<byte> request, params Mark[] marks)
    {
        byte[] entry = [0, 0, 0, 0, .. request];
        BinaryPrimitives.WriteInt32LittleEndian(entry, request.Length);
        return new Segment { Entries = ByteString.CopyFrom(entry), Marks = { marks }, Membership = Members }
            .ToByteArray();
    }

    /// <summary>Replays it, reads the whole result as a restore does, and describes the point that it
    /// reached.</summary>
    /// <exception cref="BadObjectException">An object is refused.</exception>
    public string Restore() => RestoreAsync().GetAwaiter().GetResult();

    // Nothing here waits, so the calling thread makes all allocations.
    private async Task<string> RestoreAsync()
    {
        using var store = new MemoryStore();
        var archive = new ClusterArchive(store, "default", Guid.AllBitsSet, () => KeyRing.Load(null));
        var snapshot = new SnapshotName(Start, Guid.Empty);
        var segment = new SegmentName(Start.Uid + 1, Start with { Uid = Start.Uid + 1 });
        await archive.WriteAsync(snapshot.Path, Manifest, default);
        await archive.WriteAsync(snapshot.PartPath(0), Part, default);
        await archive.WriteAsync(segment.Path, Segment, default);

        var replay = new Replay(archive);
        await replay.LoadAsync(snapshot, _ => { }, default);
        replay.Apply(segment, await archive.ReadAsync(segment, default), long.MaxValue, long.MaxValue);
        PartOf(replay.State);
        Membership.Of(replay.Info.FrameSize, replay.Info.Roster);
        return replay.Point.ToString();
    }

    private static SmallArchive Create()
    {
        var state = new KeyValueState();
        state.Apply(state.Applied.Next, WriteRequestCodec.Create(0, 1, 0, []));
        Apply([Put("a"), Put("b")]);
        Apply([Put("a"), new(OperationKind.Delete, "b", default), Put("c")]);
        Apply([], new GrantLease(1, 60_000));
        Apply([], new ChangeAccess(AccessAction.AddRole) { Role = "four" });
        var (start, part) = (new Point(state.Applied.Value, state.Revision, 1000), PartOf(state));
        var manifest = new Manifest { Parts = 1, Bytes = part.Length, Digest = state.Digest, Membership = Members };
        var last = Apply([Put("a"), Put("b")]);
        var mark = new Mark { Uid = state.Applied.Value, Revision = state.Revision, Digest = state.Digest, Time = 1 };
        return new SmallArchive(start, manifest.ToByteArray(), part, SegmentOf(last.Encoded.Span, mark));

        static WriteOperation Put(string key) => new(OperationKind.Put, key, "1"u8.ToArray());

        WriteRequest Apply(WriteOperation[] operations, Command? command = null)
        {
            var request = WriteRequestCodec.Create(Session, state.Applied.Value, 0, operations, command: command);
            state.Apply(state.Applied.Next, request);
            return request;
        }
    }

    private static byte[] PartOf(KeyValueState state)
    {
        var (capture, whole) = (state.Capture(), new StatePart());
        while (capture.Next(100, 1 << 20) is { } part)
        {
            whole.Keys.AddRange(part.AllKeys);
            whole.Leases.AddRange(part.Leases);
            whole.History.AddRange(part.History);
            whole.Sessions.AddRange(part.Sessions);
            whole.Access.AddRange(part.Access);
        }

        return StateCodec.Encode(new StateChunk(whole, null, capture.Totals));
    }

    private sealed class MemoryStore : IObjectStore
    {
        private readonly Dictionary<string, byte[]> _objects = [];

        public Task PutAsync(string path, ArraySegment<byte> content, CancellationToken cancellation)
        {
            _objects[path] = [.. content];
            return Task.CompletedTask;
        }

        public Task<byte[]?> GetAsync(string path, CancellationToken cancellation) =>
            Task.FromResult(_objects.GetValueOrDefault(path));

        public Task DeleteAsync(string path, CancellationToken cancellation) => throw new NotSupportedException();

        public IAsyncEnumerable<StoredObject> ListAsync(
            string directory, string after, CancellationToken cancellation) => throw new NotSupportedException();

        public void Dispose() => _objects.Clear();
    }
}
