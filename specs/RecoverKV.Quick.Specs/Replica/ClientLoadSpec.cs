using RecoverKV.Actors.Replica;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Replica;

/// <summary>R10: a state transfer slows down only for clients.</summary>
public sealed class ClientLoadSpec
{
    [Theory]
    [InlineData(0, 0, 1, false)]
    [InlineData(4, 5, 1, false)]
    [InlineData(10, 0, 1, true)]
    [InlineData(0, 10, 1, true)]
    [InlineData(10, 5, 2, false)]
    public void Clients_are_present_from_a_rate_of_writes_and_reads(int writes, int reads, int intervals, bool expected)
    {
        var load = new ClientLoad();
        load.Tick(TimeSpan.Zero, U(100));
        Assert.True(load.IsPresent);

        load.Read(reads);
        load.Tick(intervals * ClientLoad.Interval, U(100 + writes));
        Assert.Equal(expected, load.IsPresent);

        load.Tick((intervals + 1) * ClientLoad.Interval, U(100 + writes));
        Assert.False(load.IsPresent);
    }
}
