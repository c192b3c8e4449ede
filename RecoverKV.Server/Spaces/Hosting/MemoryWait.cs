using System.Globalization;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>What a replica waits for that was stopped for lack of memory. A file keeps it over a restart of the node,
/// which would otherwise load the replica into memory that the others need.</summary>
/// <param name="Stored">The memory for what is in its data directory.</param>
/// <param name="Reached">Its size when it was stopped.</param>
internal sealed record MemoryWait(long Stored, long Reached)
{
    /// <summary>Null if the replica does not wait. An unusable file only costs an attempt to start.</summary>
    public static MemoryWait? Read(string data) => File.Exists(FileIn(data))
        && uint.TryParse(File.ReadAllText(FileIn(data)), CultureInfo.InvariantCulture, out var mebibytes)
            ? new MemoryWait((long)mebibytes << 20, (long)mebibytes << 20)
            : null;

    public static void Delete(string data)
    {
        if (File.Exists(FileIn(data))) File.Delete(FileIn(data));
    }

    public void Write(string data) => File.WriteAllText(FileIn(data), $"{Stored >> 20}\n");

    /// <summary>The replica has to load its own data, and then to reach the present size of its space.</summary>
    public async Task<long> NeededAsync(IPoolNode host, SpaceRecord space, CancellationToken stop)
    {
        var peers = await Task.WhenAll(space.Nodes.Union(space.Leaving).Except([host.Self])
            .Select(node => host.CallAsync(node, new NodeCall.Locate(space.Id), stop)));
        return Math.Max(Stored, peers.Max(peer => peer.Memory) ?? Reached);
    }

    private static string FileIn(string data) => Path.Combine(data, "memory-needed");
}
