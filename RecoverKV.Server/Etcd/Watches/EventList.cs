using Google.Protobuf;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd.Kv;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd.Watches;

/// <summary>The events of one response. Those that other watches get too are encoded once for all.</summary>
internal sealed class EventList : IEncodedList
{
    // A large revision is sent in pieces, and must not be copied as a whole.
    private const int MaxSharedBytes = 256 * 1024;

    private readonly List<WatchChange> _changes = [];

    public IReadOnlyList<WatchChange> Changes => _changes;

    public int Field => Api.WatchResponse.EventsFieldNumber;

    public int Count => _changes.Count;

    public int Size { get; private set; }

    public IEnumerable<IMessage> Messages => _changes.Select(change => Shared(change) ?? MessageOf(change, false));

    public static int SizeOf(WatchChange change) => PieceWriter.SizeOfBytes(ContentSize(change));

    public void Add(WatchChange change)
    {
        _changes.Add(change);
        Size = checked(Size + SizeOf(change));
    }

    public int Write(PieceWriter writer, int from)
    {
        for (; from < Count && !writer.IsFull; from++)
        {
            var change = _changes[from];
            if (Shared(change) is { } shared)
            {
                writer.Bytes(Field, shared.Binary.Memory);
                continue;
            }

            writer.Begin(Field, ContentSize(change));
            writer.Number(Api.Event.TypeFieldNumber, (int)TypeOf(change));
            KeyValueFormat.Write(writer, Api.Event.KvFieldNumber, ItemOf(change.Item));
            if (change.Previous is { } old) KeyValueFormat.Write(writer, Api.Event.PrevKvFieldNumber, ItemOf(old));
        }

        return from;
    }

    private Api.Event? Shared(WatchChange change) => change.Shared is { } shared && Size <= MaxSharedBytes
        ? (Api.Event)(shared.Etcd ??= MessageOf(change, isShared: true))
        : null;

    private static int ContentSize(WatchChange change) =>
        PieceWriter.SizeOfNumber((int)TypeOf(change)) + KeyValueFormat.SizeOf(ItemOf(change.Item))
        + (change.Previous is { } old ? KeyValueFormat.SizeOf(ItemOf(old)) : 0);

    private static Api.Event.Types.EventType TypeOf(WatchChange change) =>
        change.Item.Version == 0 ? Api.Event.Types.EventType.Delete : Api.Event.Types.EventType.Put;

    private static ScanItem ItemOf(KeyValue item) =>
        new(item.Key, item.Value, item.Uid, new(item.CreateRevision, item.ModRevision, item.Version, item.Lease));

    private static Api.Event MessageOf(WatchChange change, bool isShared) => new()
    {
        IsShared = isShared,
        Type = TypeOf(change),
        Kv = Responses.KeyValue(change.Item),
        PrevKv = change.Previous is { } old ? Responses.KeyValue(old) : null,
    };
}
