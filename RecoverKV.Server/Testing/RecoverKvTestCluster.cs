using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Testing;

/// <summary>
/// A real cluster in this process, for an application's tests. Its nodes serve the native protocol, the actor API and
/// etcd's API on free loopback ports, and keep their data in a temporary directory. Any number of clusters can run at
/// the same time.
/// </summary>
public sealed class RecoverKvTestCluster : IAsyncDisposable
{
    // The node's own port, and one for each front, so that further settings only have to enable it.
    private const int PortsPerNode = 5;

    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(10);

    private readonly List<RecoverKvTestNode> _nodes = [];
    private readonly PortReservation _ports;
    private readonly DirectoryInfo _directory;
    private RecoverKvClient? _client;

    private RecoverKvTestCluster(int nodes)
    {
        _ports = new PortReservation(nodes * PortsPerNode);
        _directory = Directory.CreateTempSubdirectory("recoverkv-");
    }

    /// <summary>The nodes, from <c>node1</c> on.</summary>
    public IReadOnlyList<RecoverKvTestNode> Nodes => _nodes;

    /// <summary>The addresses of all nodes, as <c>host:port,host:port</c>, for further clients.</summary>
    public string Endpoints => string.Join(',', _nodes.Select(node => node.Server.Endpoint));

    /// <summary>The connection string for further clients. With TLS, it names the files of the first node.</summary>
    public string ConnectionString => ConnectionStrings.Format(Endpoints, _nodes[0].Settings.Tls.ForClient());

    /// <summary>The URL of etcd's API on each node.</summary>
    public IReadOnlyList<string> EtcdUrls => [.. _nodes.Select(node => node.Server.EtcdUrl).OfType<string>()];

    /// <summary>The address of the store actor of each node.</summary>
    public IReadOnlyList<string> ActorPaths => [.. _nodes.Select(node => node.Server.ActorPath).OfType<string>()];

    /// <summary>A connected client. The cluster disposes it.</summary>
    public RecoverKvClient Client => _client!;

    /// <summary>Starts a cluster, and waits until it accepts writes.</summary>
    /// <param name="nodes">The number of nodes, from 1 to 9.</param>
    /// <param name="settings">HOCON that overrides the settings of every node, such as
    /// <c>recoverkv.http.enabled = on</c>.</param>
    /// <param name="loggerFactory">Receives the logs of the nodes. Without it, they log nothing.</param>
    /// <param name="cancellation">Cancels the start.</param>
    /// <exception cref="Actors.NodeFailedException">A setting is invalid, or a node cannot start.</exception>
    /// <exception cref="TimeoutException">The cluster is not ready after a minute.</exception>
    public static async Task<RecoverKvTestCluster> StartAsync(
        int nodes = 1, string? settings = null, ILoggerFactory? loggerFactory = null,
        CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, RosterEditor.MaxNodes);
        var cluster = new RecoverKvTestCluster(nodes);
        try
        {
            cluster.Configure(nodes, settings, loggerFactory ?? NullLoggerFactory.Instance);
            await Task.WhenAll(cluster._nodes.Select(node => node.StartAsync(cancellation))).ConfigureAwait(false);
            // First, because a client that finds no sequencer pauses before it asks again.
            await cluster.WaitUntilReadyAsync(cancellation).ConfigureAwait(false);
            cluster._client = await RecoverKvClient.ConnectAsync(
                cluster.ConnectionString, new() { ConnectTimeout = ReadyTimeout }, cancellation).ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Waits until one of the running nodes is the sequencer, and all of them follow it and serve.</summary>
    /// <returns>The node that is the sequencer.</returns>
    /// <exception cref="TimeoutException">That is not so after a minute, for example because a majority is stopped. The
    /// message has the state of each node.</exception>
    public async Task<RecoverKvTestNode> WaitUntilReadyAsync(CancellationToken cancellation = default)
    {
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(Poll, cancellation).ConfigureAwait(false))
        {
            var statuses = await Task.WhenAll(_nodes.Select(node => node.Server.StatusAsync(cancellation)))
                .ConfigureAwait(false);
            var nodes = _nodes.Zip(statuses, (node, status) => (Node: node, Status: status)).ToList();
            var sequencer = nodes.Find(each => each.Status is { IsSequencer: true, Mode: NodeMode.Alive });
            if (sequencer.Status is { Epoch: var epoch } && nodes.TrueForAll(
                each => !each.Node.IsRunning || each.Status is { IsSettled: true } status && status.Epoch == epoch))
                return sequencer.Node;
            if (clock.Elapsed < ReadyTimeout) continue;
            throw new TimeoutException(
                $"The cluster is not ready after {ReadyTimeout.TotalSeconds} s. "
                + string.Join("; ", nodes.Select(each => $"{each.Node.Name}: {Describe(each.Node, each.Status)}")));
        }
    }

    /// <summary>Stops the nodes and the client, and deletes the data.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_client is not null) await _client.DisposeAsync().ConfigureAwait(false);
        await Task.WhenAll(_nodes.Select(node => node.EndAsync())).ConfigureAwait(false);
        _ports.Dispose();
        if (Directory.Exists(_directory.FullName)) DurableFiles.WhenClosed(() => _directory.Delete(recursive: true));
    }

    private static string Describe(RecoverKvTestNode node, NodeStatus? status) =>
        node.Server.Completion.Exception?.InnerException?.Message
        ?? (node.IsRunning ? status?.Reason ?? status?.Mode.ToString() ?? "no response" : "stopped");

    private void Configure(int nodes, string? settings, ILoggerFactory loggerFactory)
    {
        // Without a secret, local nodes would share one in a file in the user's home directory.
        var secret = RandomNumberGenerator.GetHexString(32);
        for (var i = 0; i < nodes; i++)
        {
            var data = JsonEncodedText.Encode(Path.Combine(_directory.FullName, $"node{i + 1}"));
            var text = $$"""
                recoverkv {
                  node = node{{i + 1}}
                  members = [{{Addresses(0)}}]
                  data = "{{data}}"
                  secret = "{{secret}}"
                  # The data is temporary, so writes need not wait for the disk.
                  durability = os
                  # Tests often overload their machine, which is no reason to move the sequencer.
                  tolerated-delay = 1s
                  etcd { enabled = on, port = {{Port(i, 1)}}, advertise = [{{Addresses(1)}}] }
                  etcd.space-port-offset = {{i}}
                  http.port = {{Port(i, 2)}}
                  actors { enabled = on, port = {{Port(i, 3)}} }
                  grpc { host = 127.0.0.1, port = {{Port(i, 4)}} }
                }
                {{settings}}
                """;
            _nodes.Add(new RecoverKvTestNode(NodeSettings.FromText(text) with { LoggerFactory = loggerFactory }));
        }

        int Port(int node, int front) => _ports.First + front * nodes + node;

        string Addresses(int front) =>
            string.Join(", ", Enumerable.Range(0, nodes).Select(i => $"\"node{i + 1}@127.0.0.1:{Port(i, front)}\""));
    }
}
