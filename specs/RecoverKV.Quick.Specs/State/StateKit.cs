using System.Text;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.State;

/// <summary>A state with one session, in which specs do things one after the other.</summary>
internal sealed class StateKit
{
    private long _number;

    public StateKit() => Apply(WriteRequestCodec.Create(0, 1, 0, []));

    public KeyValueState State { get; } = new();

    public WriteRequest Last { get; private set; } = null!;

    public WriteAnswer Apply(WriteRequest request, long maxBytes = long.MaxValue) =>
        State.Apply(State.Applied.Next, Last = request, maxBytes: maxBytes);

    public WriteAnswer Do(params WriteOperation[] operations) =>
        Apply(WriteRequestCodec.Create(1, ++_number, 0, operations));

    public WriteAnswer Do(Command command, long maxBytes = long.MaxValue) =>
        Apply(WriteRequestCodec.Create(1, ++_number, 0, [], command: command), maxBytes);

    /// <summary>What the sequencer proposes.</summary>
    public WriteAnswer Propose(Command command) =>
        Apply(WriteRequestCodec.Create(KeyValueState.OfSequencer, 1, 0, [], command: command));

    /// <summary>Does these operations if a key is absent that is never there; what the first one did.</summary>
    public OperationOutcome Run(params TransactionOperation[] operations) =>
        Do(Then(operations)).Transaction!.Outcomes[0];

    public void Put(string key, string value) =>
        Do(new WriteOperation(OperationKind.Put, key, Encoding.UTF8.GetBytes(value)));

    public string? Value(string key) =>
        State.Find(key) is { } version ? Encoding.UTF8.GetString(version.Value.Span) : null;

    /// <summary>All keys, in their order, each with its value.</summary>
    public string All => string.Join(' ', State.Keys.Within(KeyRange.All, false, KeySpace.Newest)
        .Select(k => $"{new Key(k.Key)}={k.Record!.Value.ToKeyValue().Text}"));

    public static Transaction Then(params TransactionOperation[] operations) => new([], operations, []);

    public static TransactionOperation.Put APut(string key, string value = "v", long lease = 0) =>
        new(key, Encoding.UTF8.GetBytes(value), lease);

    public static TransactionOperation.Delete ADelete(KeyRange range) => new(range, ReturnPrevious: true);

    public static TransactionOperation.Delete ADelete(string key) => ADelete(KeyRange.Only(key));

    public static TransactionOperation.Read ARead(KeyRange range, long revision = 0) =>
        new(new RangeQuery { Range = range, Revision = revision });

    public static string Texts(OperationOutcome outcome) =>
        string.Join(' ', outcome.Items.Select(i => $"{i.Key}={i.Text}"));
}
