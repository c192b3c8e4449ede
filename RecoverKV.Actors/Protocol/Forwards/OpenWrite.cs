using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol.Forwards;

/// <summary>A forwarded write that has not ended. Without a call, it opens the session of its writer.</summary>
internal sealed class OpenWrite(IFrontWrite? call, WriteLane lane, long order, TimeSpan deadline)
{
    public IFrontWrite? Call => call;
    public WriteLane Lane => lane;
    public Writer Writer => lane.Writer;
    public long Order => order;
    public TimeSpan Deadline => deadline;
    public int Bytes => call?.Bytes ?? 0;
    public WriteStage Stage { get; set; }

    /// <summary>Null while it has no number.</summary>
    public WriteRequest? Request { get; set; }

    /// <summary>How many copies have been sent and not refused. Any of them may be applied.</summary>
    public int Copies { get; set; }

    /// <summary>When it counts as lost, while it is in flight.</summary>
    public TimeSpan LostAt { get; set; }

    /// <summary>Why a copy was refused for good, while the fate of another one is unknown.</summary>
    public string? Refusal { get; set; }
}

internal enum WriteStage
{
    /// <summary>It is new, or has its response.</summary>
    None,
    Queued,
    InFlight,
}

/// <summary>R9: the session of one principal at this node.</summary>
internal sealed class Writer(Principal principal)
{
    public Principal Principal => principal;

    /// <summary>0 while it has none.</summary>
    public long Session { get; private set; }

    public long NextNumber { get; set; }
    public long LowWater { get; set; }
    public bool IsOpening { get; set; }
    public TimeSpan UsedUntil { get; set; } = Times.Never;

    /// <summary>Nothing is sent until then, because the sequencer has refused a write for now.</summary>
    public TimeSpan PausedUntil { get; set; } = Times.Never;

    /// <summary>The sequencer's reason for that, until it answers a write.</summary>
    public string? WhyBusy { get; set; }

    /// <summary>Its lane in each of the three windows.</summary>
    public WriteLane?[] Lanes { get; } = new WriteLane?[3];

    public void UseSession(long id) => (Session, NextNumber, LowWater) = (id, 1, 1);
}

/// <summary>The writes of one writer in one window.</summary>
internal sealed class WriteLane(Writer writer, WriteWindow window)
{
    public Writer Writer => writer;
    public WriteWindow Window => window;

    /// <summary>It may still hold writes that have left the stage <see cref="WriteStage.Queued"/>.</summary>
    public PriorityQueue<OpenWrite, long> Queue { get; } = new();

    public bool HasTurn { get; set; }
    public int InFlight { get; set; }

    public OpenWrite? Peek()
    {
        while (Queue.TryPeek(out var first, out _))
        {
            if (first.Stage == WriteStage.Queued) return first;
            Queue.Dequeue();
        }

        return null;
    }
}

/// <summary>Writes that share messages and a bound on the bytes in flight. Their lanes take turns.</summary>
internal sealed class WriteWindow
{
    public Queue<WriteLane> Turns { get; } = new();
    public long BytesInFlight { get; set; }
}
