using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Memory;

/// <summary>Twenty transactions in the log each read a value of 400 kB.</summary>
public sealed class OutcomeStepsSpec : IAppliedLog
{
    private const int Last = 22;

    private readonly StateMachine _machine = new(
        new KeyValueState(), 4 << 20, (TimeSpan.MaxValue, long.MaxValue), (_, _) => { }, () => null, 0);

    [Fact]
    public void A_step_ends_when_its_transactions_have_read_a_mebibyte()
    {
        List<int> steps = [];
        for (List<AppliedWrite> answers = []; _machine.Applied < U(Last); answers.Clear())
        {
            _machine.Apply(this, U(Last), long.MaxValue, answers);
            steps.Add(answers.Count(applied => applied.Answer.Transaction is { Outcomes: [{ Items: [_] }] }));
        }

        Assert.Equal([3, 3, 3, 3, 3, 3, 2], steps);
    }

    [Fact]
    public void A_replica_that_answers_nobody_needs_one_step()
    {
        _machine.Apply(this, U(Last), long.MaxValue, answers: null);

        Assert.Equal(U(Last), _machine.Applied);
    }

    [Fact]
    public void A_retry_can_get_its_verdict_without_its_results()
    {
        _machine.Apply(this, U(Last), long.MaxValue, answers: null);

        Assert.Single(_machine.AnswerTo(RequestAt(U(Last)))!.Transaction!.Outcomes[0].Items);
        Assert.True(_machine.AnswerTo(RequestAt(U(Last)), omitsResults: true)
            is { Status: WriteStatus.Done, Transaction: { Succeeded: true, IsOmitted: true } });
    }

    WriteRequest IAppliedLog.RequestAt(Uid uid) => RequestAt(uid);

    void IAppliedLog.Applied(Uid uid)
    {
    }

    void IAppliedLog.Administered(WriteRequest request)
    {
    }

    private static WriteRequest RequestAt(Uid uid) => uid.Value switch
    {
        1 => R(1),
        2 => Write(1, 2, Put("k", new string('v', 400_000))),
        var number =>
            WriteRequestCodec.Create(1, number, 0, [], command: new Transaction([], [Operation.Get("k")], [])),
    };
}
