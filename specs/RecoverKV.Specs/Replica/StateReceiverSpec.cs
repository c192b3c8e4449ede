using Akka.TestKit.Xunit2;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Specs.Protocol;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Replica;

/// <summary>R10: a replica's own state and an incoming one stay within one quota.</summary>
public sealed class StateReceiverSpec : TestKit
{
    private const long Quota = 10_000_000;

    [Fact]
    public void The_incoming_state_gets_what_the_replica_leaves_of_its_quota()
    {
        var large = Batch(1, 301, 301) with { Requests = [Write(1, 301, Put("large", new string('v', 1_100_000)))] };
        var kit = CoreKit.Start(2, 3, Journal(View1(1, 2), Batch(1, 1, 300), large));
        var receiver = new StateReceiver(kit.Core, TestActor, new ClientLoad());
        kit.Core.Grant(new(Quota, null));
        Assert.Equal(long.MaxValue, Granted());

        // A few entries leave it nearly empty.
        kit.Receive(1, Beat(1, kit.Now, 300));
        receiver.Tick();
        Assert.Equal(long.MaxValue, Granted());

        kit.Receive(1, Beat(1, kit.Now, 301));
        receiver.Tick();
        ExpectMsg<CheckpointWriter.Unload>();
        Assert.InRange(Granted(), Quota / 2, Quota - kit.Core.State.Bytes);

        receiver.Tick();
        kit.Core.Grant(new(Quota, Quota));
        Assert.Equal(0, Granted());

        long Granted()
        {
            var chunk = new StateChunk(new StatePart(), null, kit.Core.State.Totals);
            receiver.Take(new Effect.TakeState(U(900), true, chunk));
            return ExpectMsg<CheckpointWriter.Take>().Memory;
        }
    }
}
