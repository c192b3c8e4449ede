using Akka.Actor;
using Akka.Configuration;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Storage;

/// <summary>Actors whose calls wait for the disk have a thread of their own.</summary>
public sealed class DiskThreadSpec
{
    private const string Dispatcher = "disk-thread-of-a-spec";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private sealed class Threads : ReceiveActor
    {
        public Threads() => Receive<int>(number => Sender.Tell((number, Thread.CurrentThread)));
    }

    [Fact]
    public async Task All_actors_of_its_dispatcher_take_turns_on_one_thread_which_ends_with_their_system()
    {
        using var system = ActorSystem.Create("spec", ConfigurationFactory.ParseString($$"""
            {{Dispatcher}} {
              type = Dispatcher
              executor = "{{typeof(DiskThreadConfigurator).FullName}}, RecoverKV.Actors"
            }
            """));
        var actors = Enumerable.Range(0, 3).Select(
            _ => system.ActorOf(Props.Create(() => new Threads()).WithDispatcher(Dispatcher))).ToArray();
        var asked = Enumerable.Range(0, 300).Select(
            i => actors[i % actors.Length].Ask<(int Number, Thread Thread)>(i, Timeout));
        var answers = await Task.WhenAll(asked);

        Assert.Equal(Enumerable.Range(0, 300), answers.Select(a => a.Number));
        var thread = Assert.Single(answers.Select(a => a.Thread).Distinct());
        Assert.Equal(Dispatcher, thread.Name);
        await system.Terminate();
        Assert.True(thread.Join(Timeout));
    }
}
