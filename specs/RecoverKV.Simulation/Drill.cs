namespace RecoverKV.Simulation;

/// <summary>The single fault of a calm cluster; see <see cref="Cluster.DrillRun"/>.</summary>
internal enum Drill
{
    /// <summary>A process dies, and its connections end.</summary>
    Crash,

    /// <summary>The sequencer falls silent, and a common pause makes all followers candidates at once.</summary>
    Rivals,

    /// <summary>The connections of one follower are reset again and again.</summary>
    BadLink,

    /// <summary>The connections of the sequencer, or of all nodes, are reset every second.</summary>
    Resets,

    /// <summary>A view that rests gets a call, while all nodes are short of CPU time.</summary>
    Overload,

    /// <summary>A replica of a view that rests hangs, while its node stays alive.</summary>
    Hang,
}
