using RecoverKV.Server.Testing;

namespace RecoverKV.Specs.Archive;

/// <summary>Runs the output of <c>pool restore</c> in this process: the members from node1 on, and then
/// spares.</summary>
internal sealed class RestoredPool(int members, int spares = 0) : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly List<RecoverKvTestNode> _nodes = [];
    private readonly int _port = Ports.Next(members + spares);

    public string Data => _folder.Path;

    public string Contact => $"127.0.0.1:{_port}";

    /// <summary>A node as ID@HOST:PORT.</summary>
    public string this[int number] => $"node{number}@127.0.0.1:{_port + number - 1}";

    public Task StartAsync(string settings = "")
    {
        var list = string.Join(',', Enumerable.Range(1, members).Select(n => $"\"{this[n]}\""));
        _nodes.AddRange(Enumerable.Range(1, members + spares).Select(n => new RecoverKvTestNode(
            Actors.Configuration.NodeSettings.FromText($$"""
                recoverkv {
                  node = node{{n}}, address = "{{this[n].Split('@')[1]}}", members = [{{list}}], spare = {{n > members}}
                  data = "{{Data.Replace('\\', '/')}}/node{{n}}", secret = "{{Path.GetFileName(Data)}}"
                  durability = os, tolerated-delay = 1s, memory-limit = 1GiB, log-level = ERROR
                  {{settings}}
                }
                """))));
        return Task.WhenAll(_nodes.Select(node => node.StartAsync()));
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(node => node.EndAsync()));
        _folder.Dispose();
    }
}
