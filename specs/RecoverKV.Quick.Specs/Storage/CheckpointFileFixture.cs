using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>A state and its checkpoint file.</summary>
public abstract class CheckpointFileFixture : IDisposable
{
    private protected readonly TemporaryFolder Folder = new();
    private protected readonly KeyValueState State = new();
    private long _number;

    protected CheckpointFileFixture() => State.Apply(U(1), WriteRequestCodec.Create(0, 1, 0, []));

    private protected string Store => Folder.File(CheckpointFile.Name);

    public void Dispose()
    {
        Folder.Dispose();
        GC.SuppressFinalize(this);
    }

    private protected void Do(params WriteOperation[] operations) =>
        State.Apply(State.Applied.Next, Write(1, ++_number, operations));

    private protected CheckpointHead Head(StateCapture capture) => new(
        "replica-n1", Guid.Parse("00000000-0000-0000-0000-000000000007"), capture.Totals,
        new LogBase(
            capture.Uid, 12, 7, U(3), [new FactPiece(new UidRange(U(1), U(3)), 2, 6, 3, 99)],
            new Promised(E(4), new NodeId("n2")), View1(), U(5), U(2), Uid.Zero, U(5)));

    private protected void Save(bool finish = true)
    {
        using var file = CheckpointFile.Open(Store);
        Save(file, finish);
    }

    private protected void Save(CheckpointFile file, bool finish = true)
    {
        var capture = State.Capture();
        file.Begin(capture.IsAll);
        while (capture.Next(3, 1000) is { } part) file.Write(part);
        if (finish) file.Finish(Head(capture));
    }

    private protected (CheckpointHead? Head, KeyValueState State) Load()
    {
        var state = new KeyValueState();
        return (CheckpointReader.Load(Store, state), state);
    }
}
