namespace RecoverKV.Chaos.Figures;

/// <summary>The parts of a report of <c>recoverkv bench --json -</c> that the figures use.</summary>
internal sealed record Measured(
    Operation[] Operations, Node[] Nodes, Recovery[] Recoveries, Kill? Kill, Machine Machine)
{
    /// <summary>The results for one kind of operation.</summary>
    public Operation? Of(string name) => Operations.FirstOrDefault(o => o.Name == name);
}

/// <summary>Operations of one kind.</summary>
internal sealed record Operation(string Name, double PerSecond, Latency Latency);

/// <summary>In milliseconds.</summary>
internal sealed record Latency(double P50, double P99);

/// <summary>A node at the end of a run.</summary>
internal sealed record Node(long ResidentBytes);

/// <summary>The seconds from a node's start until it serves.</summary>
internal sealed record Recovery(double Alive);

/// <summary>A kill under load.</summary>
internal sealed record Kill(double LongestPauseSeconds);

/// <summary>Where it ran.</summary>
internal sealed record Machine(string Processor, int Cores, string Runtime);
