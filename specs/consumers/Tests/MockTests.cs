using Moq;
using NSubstitute;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Xunit;

namespace Tests;

/// <summary>The mocks of docs/use/client.md.</summary>
public sealed class MockTests
{
    [Fact]
    public async Task NSubstitute_receives_the_transaction()
    {
        var store = Substitute.For<IRecoverKvClient>();
        store.Transaction().Returns(_ => new TransactionBuilder(store));
        store.TransactAsync(default!)
            .ReturnsForAnyArgs(new TransactionResult(Succeeded: true, Revision: 2, Uid: 1, []));

        Assert.True(await ClaimAsync(store) && await ClaimAsync(store));

        await store.Received(2).TransactAsync(Arg.Is<Transaction>(sent => IsClaim(sent)));
    }

    [Fact]
    public async Task Moq_receives_the_transaction()
    {
        var store = new Mock<IRecoverKvClient> { CallBase = true };
        store.Setup(s => s.TransactAsync(It.Is<Transaction>(sent => IsClaim(sent)), default))
            .ReturnsAsync(new TransactionResult(true, 2, 1, []));

        Assert.True(await ClaimAsync(store.Object));
    }

    private static async Task<bool> ClaimAsync(IRecoverKvClient store) =>
        (await store.Transaction().IfAbsent("job").Then(Operation.Put("job", "me")).CommitAsync()).Succeeded;

    private static bool IsClaim(Transaction sent) =>
        sent is { Conditions: [var only], Then: [TransactionOperation.Put put] } && put.Key == "job"
        && only is { Target: ConditionTarget.Version, Comparison: Comparison.Equal, Number: 0 }
        && only.Range.Contains("job");
}
