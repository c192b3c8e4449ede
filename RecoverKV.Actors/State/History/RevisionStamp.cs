namespace RecoverKV.Actors.State;

/// <summary>What made a revision. The numbers are stored.</summary>
internal enum StampCause : byte { Unknown = 0, Write = 1, Expiry = 2, Revocation = 3 }

/// <summary>Who made a revision; a node stands for the cluster itself. The numbers are stored.</summary>
internal enum StampAuthor : byte { Unknown = 0, NoLogin = 1, User = 2, Node = 3 }

/// <summary>R13: when, by whom and why a revision was made. In the default value, all of that is unknown.</summary>
/// <param name="Time">The sequencer's clock, in Unix seconds; 0 if it is unknown.</param>
/// <param name="Author">The kind of its author.</param>
/// <param name="User">The name, if that is a user.</param>
/// <param name="Cause">What made it.</param>
internal readonly record struct RevisionStamp(uint Time, StampAuthor Author, string? User, StampCause Cause);

/// <summary>Consecutive revisions with one stamp, up to the next run.</summary>
/// <param name="First">The first of them.</param>
/// <param name="Stamp">Their stamp.</param>
internal readonly record struct StampRun(long First, RevisionStamp Stamp)
{
    /// <summary>At least its size in memory and in a message, without the user's name.</summary>
    public const int Bytes = 32;

    /// <summary>The index of the run that has a revision; -1 if all begin later.</summary>
    public static int IndexOf(ReadOnlySpan<StampRun> runs, long revision) =>
        runs.BinarySearch(new Start(revision)) is var index && index >= 0 ? index : ~index - 1;

    /// <summary>The runs that have a revision of this range.</summary>
    public static StampRun[] Covering(ReadOnlySpan<StampRun> runs, long first, long last)
    {
        runs = runs[..(IndexOf(runs, last) + 1)];
        return runs[Math.Max(0, IndexOf(runs, first))..].ToArray();
    }

    private readonly struct Start(long revision) : IComparable<StampRun>
    {
        public int CompareTo(StampRun other) => revision.CompareTo(other.First);
    }
}
