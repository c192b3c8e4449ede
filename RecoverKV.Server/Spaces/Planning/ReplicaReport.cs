using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>What a node says about its replica of a space.</summary>
internal sealed record ReplicaReport(Guid Space)
{
    public Guid Cluster { get; init; }
    public long Epoch { get; init; }
    public bool IsServing { get; init; }

    /// <summary>Whether it is the sequencer and has a quorum.</summary>
    public bool Leads { get; init; }

    /// <summary>Those of its own view.</summary>
    public string[] Members { get; init => field = value ?? []; } = [];
    public string[] InSync { get; init => field = value ?? []; } = [];
    public int Learners { get; init; }
    public long UsedBytes { get; init; }
    public long DiskBytes { get; init; }

    /// <inheritdoc cref="StoreFigures.FileBytes"/>
    public long FileBytes { get; init; }

    /// <summary>What its node keeps free for it.</summary>
    public long ClaimedBytes { get; init; }
    public long Keys { get; init; }
    public long Revision { get; init; }
    public HistoryFigures? History { get; init; }
    public long Uid { get; init; }
    public bool IsAuthEnabled { get; init; }
    public TimeSpan? ReadLatency { get; init; }
    public TimeSpan? WriteLatency { get; init; }
    public bool IsArchiveBehind { get; init; }
    public bool HasArchive { get; init; }
    public string? Problem { get; init; }
    public bool IsFull { get; init; }

    /// <summary>Null if it has no data.</summary>
    internal StoreFigures? Figures => Epoch > 0 ? new(Uid, Revision, Keys, UsedBytes) { FileBytes = FileBytes } : null;

    public static ReplicaReport Of(
        Guid space, NodeStatus? status, RecentLatency latency, bool isAuthEnabled, string? portProblem)
    {
        if (status?.Figures is not { } figures)
            return new ReplicaReport(space) { Problem = status?.Reason ?? "the replica does not respond" };
        var (read, write) = latency.Of(figures);
        return new ReplicaReport(space)
        {
            Cluster = status.Cluster,
            Epoch = status.Epoch,
            IsServing = status.IsServing,
            Leads = status is { IsSequencer: true, IsServing: true },
            Members = [.. figures.Members.Select(member => member.Node)],
            InSync = [.. figures.Members.Where(member => member.IsInSync).Select(member => member.Node)],
            Learners = figures.Learners.Count,
            UsedBytes = figures.MemoryBytes,
            DiskBytes = figures.DiskBytes,
            Keys = status.Keys,
            Revision = status.Revision,
            History = figures.History,
            Uid = status.Uid,
            IsAuthEnabled = isAuthEnabled,
            Problem = status.Reason ?? figures.Archive?.Problem ?? portProblem,
            IsFull = figures.IsFull,
            HasArchive = figures.Archive is not null,
            ReadLatency = read,
            WriteLatency = write,
            IsArchiveBehind = figures.Archive is { Age.TotalMinutes: >= 1 } or { Age: null, Problem: not null },
        };
    }
}
