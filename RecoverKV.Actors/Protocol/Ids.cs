namespace RecoverKV.Actors.Protocol;

/// <summary>Number of a view; grows with each view and fences off everything older. 0 is before the first
/// view.</summary>
internal readonly record struct Epoch(long Value) : IComparable<Epoch>
{
    /// <summary>Before the first view.</summary>
    public static readonly Epoch Zero = new(0);

    /// <summary>The next higher epoch.</summary>
    public Epoch Next => new(Value + 1);

    /// <summary>The higher of two epochs.</summary>
    public static Epoch Max(Epoch a, Epoch b) => a.Value >= b.Value ? a : b;

    /// <inheritdoc/>
    public int CompareTo(Epoch other) => Value.CompareTo(other.Value);

    /// <inheritdoc/>
    public override string ToString() => Value.ToString(System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>Lower than.</summary>
    public static bool operator <(Epoch a, Epoch b) => a.Value < b.Value;

    /// <summary>Higher than.</summary>
    public static bool operator >(Epoch a, Epoch b) => a.Value > b.Value;

    /// <summary>Not higher than.</summary>
    public static bool operator <=(Epoch a, Epoch b) => a.Value <= b.Value;

    /// <summary>Not lower than.</summary>
    public static bool operator >=(Epoch a, Epoch b) => a.Value >= b.Value;
}

/// <summary>The configured name of a node.</summary>
public readonly record struct NodeId(string Name)
{
    /// <summary>No node.</summary>
    public static readonly NodeId None = new("");

    /// <inheritdoc/>
    public override string ToString() => Name;
}

/// <summary>
/// A replica with its disk: a node that lost its data folder comes back as another member (R11).
/// </summary>
/// <param name="Node">The configured name.</param>
/// <param name="Incarnation">Random id made together with the data folder.</param>
internal readonly record struct MemberId(NodeId Node, Guid Incarnation)
{
    /// <inheritdoc/>
    public override string ToString() => $"{Node}#{Incarnation.ToString()[..4]}";
}

/// <summary>An inclusive range of uids.</summary>
internal readonly record struct UidRange(Uid First, Uid Last)
{
    /// <summary>How many uids.</summary>
    public long Count => Last.Value - First.Value + 1;

    /// <inheritdoc/>
    public override string ToString() => $"{First}..{Last}";
}
