using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Hosting;
using Akka.Management;
using Akka.Management.Cluster.Bootstrap;
using Akka.Remote;
using Akka.Remote.Hosting;
using Akka.Remote.Transport;
using RecoverKV.Client.Akka.Hosting;

namespace RecoverKV.Applications;

/// <summary>A member of an Akka cluster without seed nodes. A line of input cuts it off from the others.</summary>
internal static class ClusterMember
{
    private const string Loopback = "127.0.0.1";

    public static async Task RunAsync(string contact, int port, string management, int required)
    {
        var nodes = contact.Split(',');
        var lease = new RecoverKvLeaseOption { Endpoints = nodes, LeaseOperationTimeout = TimeSpan.FromSeconds(20) };
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddAkka("shop", akka => akka
            .AddHocon("akka.remote.dot-netty.tcp.applied-adapters = [trttl]", HoconAddMode.Prepend)
            .AddHocon("akka.cluster.split-brain-resolver.stable-after = 8s", HoconAddMode.Prepend)
            .WithRemoting(Loopback, port)
            .WithClustering(new() { SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = lease } })
            .WithRecoverKvLease(lease)
            .WithAkkaManagement(management, port + 1, Loopback, port + 1)
            .WithClusterBootstrap("shop", requiredContactPoints: required)
            .WithRecoverKvDiscovery(nodes, "shop", management, port + 1, singleCluster: true));
        using var host = builder.Build();
        await host.StartAsync();
        var system = (ExtendedActorSystem)host.Services.GetRequiredService<ActorSystem>();
        _ = CutOffAsync(system);
        for (var last = 0; !system.WhenTerminated.IsCompleted; await Task.Delay(100))
        {
            var members = Cluster.Get(system).State.Members;
            if (members.Count != last && members.All(member => member.Status == MemberStatus.Up))
                Console.WriteLine($"members {last = members.Count}");
        }

        Console.WriteLine("terminated");
    }

    private static async Task CutOffAsync(ExtendedActorSystem system)
    {
        if (await Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning) is null) Environment.Exit(1);
        var cluster = Cluster.Get(system);
        foreach (var other in cluster.State.Members.Where(member => member.Address != cluster.SelfAddress))
        {
            await ((IRemoteActorRefProvider)system.Provider).Transport.ManagementCommand(
                new SetThrottle(other.Address, ThrottleTransportAdapter.Direction.Both, Blackhole.Instance));
        }
    }
}
