using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Writes;

namespace RecoverKV.Specs.Memory;

public sealed class ResultMemorySpec
{
    private readonly ByteBudget _budget = new(100_000);

    [Fact]
    public void A_result_counts_until_it_is_passed_on_and_one_without_memory_is_omitted()
    {
        using ResultMemory first = new(_budget), second = new(_budget), small = new(_budget);

        Assert.False(first.Fit(Reading(99_000)).Transaction!.IsOmitted);
        Assert.InRange(_budget.Taken, 99_000, 100_000);
        Assert.Equal(new(true, [], IsOmitted: true), second.Fit(Reading(5_000)).Transaction);
        Assert.False(small.Fit(Reading(3_000)).Transaction!.IsOmitted);

        first.Dispose();
        Assert.Equal(0, _budget.Taken);
    }

    [Fact]
    public void The_result_of_an_abandoned_call_takes_no_memory()
    {
        var memory = new ResultMemory(_budget);
        memory.Dispose();

        memory.Fit(Reading(50_000));

        Assert.Equal(0, _budget.Taken);
    }

    private static WriteAnswer Reading(int bytes) => new(
        1, 1, WriteStatus.Done, 1, [],
        Transaction: new(true, [new OperationOutcome([new KeyValue("k", new byte[bytes], 1, 1, 1, 0, 1)])]));
}
