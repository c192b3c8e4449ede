namespace RecoverKV.Chaos.Heap;

/// <summary>A cgroup with a memory limit and no swap, as a container has. It needs root on Linux.</summary>
internal sealed class MemoryCgroup : IDisposable
{
    private const string Root = "/sys/fs/cgroup";

    private readonly string _path;

    /// <exception cref="ChaosException">This machine does not allow it.</exception>
    public MemoryCgroup(string name, long bytes)
    {
        try
        {
            // In version 2, a group that has processes cannot have children with limits, so ours cannot be the parent.
            var own = File.ReadLines("/proc/self/cgroup").Select(line => line.Split(':', 3))
                .FirstOrDefault(parts => parts[1] == "memory")?[2];
            _path = own is null ? $"{Root}/{name}" : $"{Root}/memory{own}/{name}";
            var (limit, swap) =
                own is null ? ("memory.max", "memory.swap.max") : ("memory.limit_in_bytes", "memory.swappiness");
            Directory.CreateDirectory(_path);
            if (!File.Exists($"{_path}/{limit}")) throw new IOException($"{_path} has no memory controller");
            File.WriteAllText($"{_path}/{limit}", $"{bytes}");
            if (File.Exists($"{_path}/{swap}")) File.WriteAllText($"{_path}/{swap}", "0");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (Directory.Exists(_path)) Directory.Delete(_path);
            throw new ChaosException($"cannot create a cgroup ({e.Message}); run as root, or pass --no-cgroups");
        }
    }

    /// <summary>Precedes a command that is to run in the group.</summary>
    public string[] Wrapper => ["sh", "-c", "echo $$ > \"$0\" && exec \"$@\"", $"{_path}/cgroup.procs"];

    /// <summary>Removes the group, whose processes must have ended.</summary>
    public void Dispose() => Directory.Delete(_path);
}
