namespace RecoverKV.Chaos.Heap;

/// <summary>A way to remove data. A compaction follows each.</summary>
internal enum Removal
{
    Delete,
    Revocation,
    Expiry,
    Revert,
}

/// <summary>When one of three nodes is down, so that it has to catch up.</summary>
[Flags]
internal enum Absence
{
    None = 0,
    Fill = 1,
    Removal = 2,
}

/// <summary>One fill of the nodes, and the removal of its data.</summary>
/// <param name="Removal">How the data goes.</param>
/// <param name="Percent">How much of it goes. The rest stays for the next round.</param>
/// <param name="RestartsFull">Whether all nodes are also killed before the removal.</param>
/// <param name="Absence">What one node misses.</param>
internal sealed record HeapRound(Removal Removal, int Percent, bool RestartsFull, Absence Absence)
{
    public override string ToString() => $"{Removal}"
        + (Removal == Removal.Revert ? "" : $" of {Percent}%")
        + (RestartsFull ? " after a restart" : "")
        + (Absence == Absence.None ? "" : $" (a node misses: {Absence})");
}

/// <summary>All that a seed draws. A new draw goes last, so that the known seeds keep their meaning.</summary>
internal sealed class HeapPlan
{
    public HeapPlan(int seed)
    {
        // The first numbers of neighbouring seeds would be alike.
        var random = new Random((int)(Mix((uint)seed) >> 1));
        Seed = seed;
        Nodes = OneOf(1, 1, 1, 3);
        LimitMiB = OneOf(256, 256, 256, 256, 512);
        HasCgroup = random.Next(8) == 0;
        KeyBytes = OneOf(10, 16, 32, 100, 100, 400, 4000, 30_000);
        ValueBytes = OneOf(0, 8, 50, 50, 100, 1000, 4000, 100_000, 1_000_000);
        SizesVary = OneOf(false, true);
        IsAscending = OneOf(false, true);
        Leases = OneOf(1, 1, 10, 1000, 10_000);
        Watches = OneOf(0, 10, 1000, 4000);
        WatchesData = OneOf(false, false, true);
        Sessions = OneOf(0, 0, 10, 100, 500);
        SessionsVanish = OneOf(false, true);
        Users = OneOf(0, 0, 10, 2000);
        Spaces = OneOf(0, 0, 1, 3);
        var removals = Enum.GetValues<Removal>();
        random.Shuffle(removals);
        // A revert removes only what the key history holds, which leaves no space for another round.
        Rounds =
        [
            .. removals.Take(2).OrderBy(removal => removal == Removal.Revert).Select(removal => new HeapRound(
                removal, OneOf(100, 100, 90, 50), OneOf(false, false, true),
                Nodes == 1 ? Absence.None : (Absence)random.Next(1, 4))),
        ];
        Absentee = random.Next(Nodes);

        T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];
    }

    public int Seed { get; }

    public int Nodes { get; }

    public int LimitMiB { get; }

    /// <summary>Whether a cgroup enforces the limit on the whole process.</summary>
    public bool HasCgroup { get; }

    public int KeyBytes { get; }

    public int ValueBytes { get; }

    /// <summary>Whether each key and value has a size of its own, up to the drawn one.</summary>
    public bool SizesVary { get; }

    public bool IsAscending { get; }

    /// <summary>The leases of the default space. A round of revocations spreads its keys over them.</summary>
    public int Leases { get; }

    /// <summary>Idle watches of the default space.</summary>
    public int Watches { get; }

    /// <summary>Whether each space has a watch of all its data, with previous values.</summary>
    public bool WatchesData { get; }

    /// <summary>Runs of a job that overwrites the same keys, each with a client of its own.</summary>
    public int Sessions { get; }

    /// <summary>Whether those clients go without telling the cluster.</summary>
    public bool SessionsVanish { get; }

    public int Users { get; }

    /// <summary>The key spaces beside the default one.</summary>
    public int Spaces { get; }

    public IReadOnlyList<HeapRound> Rounds { get; }

    /// <summary>The index of the node that misses something.</summary>
    public int Absentee { get; }

    /// <summary>A permutation of the numbers that looks random: the finalizer of MurmurHash3.</summary>
    public static uint Mix(uint number)
    {
        number = (number ^ (number >> 16)) * 0x85ebca6b;
        number = (number ^ (number >> 13)) * 0xc2b2ae35;
        return number ^ (number >> 16);
    }

    public override string ToString() =>
        $"{Nodes} x {LimitMiB} MiB{(HasCgroup ? " in a cgroup" : "")}; {(IsAscending ? "ascending" : "random")} keys "
        + $"of {(SizesVary ? "up to " : "")}{KeyBytes} + {ValueBytes} B; {Leases} leases, {Watches} watches"
        + $"{(WatchesData ? " and one of all data" : "")}, {Sessions} {(SessionsVanish ? "vanished" : "disposed")} "
        + $"sessions, {Users} users, {Spaces} spaces; {string.Join(", then ", Rounds)}";
}
