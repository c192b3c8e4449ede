using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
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

    private protected void Save() => Save(State.Capture());

    /// <summary>Replaces the checkpoint in the same steps as a node.</summary>
    private protected void Save(StateCapture capture)
    {
        StoredCheckpoint.Write(Store + CheckpointFile.Anew, capture, Head(capture));
        CheckpointName.Give(Store + CheckpointFile.Anew, Store);
        CheckpointName.Sync(Store);
    }

    private protected (CheckpointHead? Head, KeyValueState State) Load() => StoredCheckpoint.Load(Store);

    private protected void UseSample(string name) => StoredCheckpoint.CopySample(name, Store);

    private protected object? Execute(string sql) => StoredCheckpoint.Execute(Store, sql);
}
