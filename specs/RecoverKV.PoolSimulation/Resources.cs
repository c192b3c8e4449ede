using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Storage;

namespace RecoverKV.PoolSimulation;

/// <summary>The model of a machine's volume and memory, in bytes.</summary>
internal sealed class Resources(Machine machine)
{
    public long Volume { get; set; } = 70L << 30;

    public long Memory { get; set; } = 30L << 30;

    /// <summary>The files of another program.</summary>
    public long Foreign { get; set; }

    /// <summary>Working copies, by the id of the space beside whose directory they are.</summary>
    public Dictionary<Guid, long> Scratch { get; } = [];

    public long Reserve => DiskQuota.ReserveOf(Volume);

    public long Free => Volume - Foreign - Scratch.Values.Sum() - machine.Replicas.Values.Sum(one => one.DiskBytes);

    /// <summary>The data of the running replicas. Each keeps as much free for its next checkpoint.</summary>
    public IEnumerable<long> Loaded => machine.Replicas.Values.Where(one => one.IsRunning).Select(one => one.Bytes);

    public long Needed => Loaded.Sum() + 3 * Reserve;

    /// <summary>What a node's account leaves of <see cref="Memory"/> beside those replicas.</summary>
    public long FreeMemory
    {
        get
        {
            var limits = new MemoryLimits(Heap: 2 * Memory + (64 << 20), Quota: Memory, 0, 0, 0, 0);
            var account = new MemoryAccount(machine.Name, limits, new(0));
            foreach (var bytes in Loaded) account.Open().Hold(new(bytes) { IsInSync = true }, Memory, hasServed: true);
            return account.SharedFree;
        }
    }

    public bool IsShort => Free < Needed || FreeMemory <= 0;

    public long FilesOf(Guid space) =>
        Scratch.GetValueOrDefault(space) + (machine.Replicas.GetValueOrDefault(space)?.DiskBytes ?? 0);
}
