using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.HistoryFiles;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Storage;

/// <summary>A state with history files, beside a twin that is never compacted.</summary>
internal sealed class HistoryFilesKit : IDisposable
{
    private long _number;

    public HistoryFilesKit()
    {
        Apply(WriteRequestCodec.Create(0, 1, 0, []));
        Reopen();
        State.Compacting = (revision, isOwn) =>
        {
            if (!isOwn) Directory.Erase(revision);
            else if (revision > Math.Max(State.Compacted, 1))
                Directory.Append(State.History.Between(Math.Max(State.Compacted, 1), revision), MaxBytes, default);
        };
    }

    public TemporaryFolder Folder { get; } = new();

    public KeyValueState State { get; } = new();

    public KeyValueState Twin { get; } = new();

    public HistoryDirectory Directory { get; private set; } = null!;

    public List<string> Warnings { get; } = [];

    public long MaxBytes { get; set; } = 1 << 30;

    public long PageBytes { get; set; } = 1 << 20;

    public uint Time { get; set; } = 1000;

    /// <summary>Runs between the steps of a page.</summary>
    public Action? Meanwhile { get; set; }

    public HistoryReader Reader => new((request, _) => Task.FromResult(Answer(request)));

    public HistoryReader TwinReader => new((request, _) => Task.FromResult(Twin.Answer(request, 1 << 20)));

    public void Reopen(long uid = 0, string replica = "replica")
    {
        Directory = new HistoryDirectory(Folder.Path, replica, new HistoryDisk(Folder.Path, 1), Warnings.Add);
        Directory.Open(uid);
    }

    public long Put(string key, string value) =>
        Do(new WriteOperation(OperationKind.Put, key, System.Text.Encoding.UTF8.GetBytes(value)));

    public long Do(params WriteOperation[] operations) =>
        Apply(WriteRequestCodec.Create(1, ++_number + 1, _number + 1, operations));

    public long Delete(KeyRange range) => Apply(WriteRequestCodec.Create(
        1, ++_number + 1, _number + 1, [], command: new Transaction([], [Operation.Delete(range)], [])));

    public void Compact(long revision, bool isOwn = true)
    {
        var session = isOwn ? KeyValueState.OfSequencer : 1;
        var request = WriteRequestCodec.Create(session, ++_number + 1, _number + 1, [], command: new Compact(revision));
        State.Apply(State.Applied.Next, request);
        Twin.Apply(Twin.Applied.Next, WriteRequestCodec.Create(0, 1, 0, []));
        State.Sweep();
    }

    /// <summary>A put, and a compaction up to it.</summary>
    public long Spill(string key, string value)
    {
        Compact(Put(key, value));
        return State.Revision;
    }

    public void Dispose() => Folder.Dispose();

    private long Apply(WriteRequest request)
    {
        Twin.Apply(Twin.Applied.Next, request.At(Time));
        return State.Apply(State.Applied.Next, request.At(Time)).Revision;
    }

    private ScanReply Answer(ScanRequest request)
    {
        var reply = State.Answer(request, PageBytes);
        var (query, page) = (request.History!, reply.History!);
        if (!OlderPage.IsNeeded(query, page))
            return reply with { History = Directory.Files is [var f, ..] ? page.Reaching(f.After, null) : page };
        var older = new OlderPage(request.Range, query, page, reply.Revision, PageBytes);
        Meanwhile?.Invoke();
        older.Read(Directory.Files, default);
        Meanwhile?.Invoke();
        if (older.ReadMemory(State)) older.ReadLater(Directory.Files, default);
        if (older.Lost is { } lost) Directory.Lose(lost);
        return ScanCodec.DecodeReply(ClientCodec.Encode(reply with { History = older.Result() }).ToArray());
    }
}
