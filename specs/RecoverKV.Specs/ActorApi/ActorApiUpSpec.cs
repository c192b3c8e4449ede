using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Host;
using RecoverKV.Host.LocalCluster;
using RecoverKV.Server.ActorApi;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.ActorApi;

/// <summary>The actor API as <c>recoverkv up</c> serves it.</summary>
public sealed class ActorApiUpSpec : ActorApiKit
{
    [LinuxFact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task A_numbered_write_takes_effect_once_although_the_sequencer_is_killed_under_it()
    {
        using var folder = new TemporaryFolder();
        var first = Ports.Next(3);
        await using var up = await RunningUp.StartAsync(folder.Path, _ => ["--actor-port", $"{first}"]);
        var stores = Enumerable.Range(first, 3)
            .Select(port => Sys.ActorSelection(ActorEndpoint.StorePathOf(false, "127.0.0.1", port))).ToList();
        var local = Sys.ActorOf(RecoverKvStore.Props(up.Contact.Split(',')));
        var pids = await up.PidsAsync();
        var sequencer = await up.SequencerAsync();

        var session = (await AskAsync<SessionOpened>(stores[sequencer], new OpenSession())).Session;
        var puts = Enumerable.Range(1, 2000)
            .Select(i => new Put("k", $"{i}") { Session = session, Number = i }).ToList();
        puts.ForEach(put => stores[sequencer].Tell(put, TestActor));
        var beforeTheKill = await ExpectMsgAsync<Written>();
        Process.GetProcessById(pids[sequencer]).Kill();

        var again = await Task.WhenAll(puts.Select(put => AskAsync<Written>(stores[(sequencer + 1) % 3], put)));
        Assert.Equal(beforeTheKill, again[0]);
        Assert.Equal(again, await Task.WhenAll(puts.Select(put => AskAsync<Written>(local, put))));
        await ReconnectAsync(stores[sequencer]);
        var page = await AskAsync<RangePage>(stores[sequencer], new GetRange(KeyRange.Only("k")));
        Assert.Equal(puts.Count, page.Items.Single().Version);
    }

    [Fact]
    public async Task A_port_in_use_is_only_a_warning_unless_the_user_chose_it()
    {
        var first = Ports.Next(3);
        using var taken = new TcpListener(IPAddress.Loopback, first + 1);
        taken.Start();
        var options = new LocalClusterOptions
        {
            Nodes = 3,
            Data = "unused",
            Port = 4051,
            ActorPort = first,
            PortTimeout = TimeSpan.Zero,
        };
        List<string> warnings = [];
        Assert.Equal([first, first + 2], await new LocalNodes(options, _ => { }).CheckActorPortsAsync(warnings.Add));
        Assert.Contains("node2 runs without the actor API", Assert.Single(warnings), StringComparison.Ordinal);
        var required = new LocalNodes(options with { IsActorPortRequired = true }, _ => { });
        await Assert.ThrowsAsync<CommandFailedException>(() => required.CheckActorPortsAsync(warnings.Add));
    }
}
