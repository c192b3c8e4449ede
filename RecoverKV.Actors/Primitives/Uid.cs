namespace RecoverKV.Actors.Protocol;

/// <summary>Position of a write in the one total order; the first is 1, and 0 stands before it.</summary>
internal readonly record struct Uid(long Value) : IComparable<Uid>
{
    /// <summary>The position before the first write.</summary>
    public static readonly Uid Zero = new(0);

    /// <summary>The position after this one.</summary>
    public Uid Next => new(Value + 1);

    /// <summary>The position before this one.</summary>
    public Uid Previous => new(Value - 1);

    /// <summary>The later of two positions.</summary>
    public static Uid Max(Uid a, Uid b) => a.Value >= b.Value ? a : b;

    /// <summary>The earlier of two positions.</summary>
    public static Uid Min(Uid a, Uid b) => a.Value <= b.Value ? a : b;

    /// <inheritdoc/>
    public int CompareTo(Uid other) => Value.CompareTo(other.Value);

    /// <inheritdoc/>
    public override string ToString() => Value.ToString(System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>The position <paramref name="count"/> after <paramref name="uid"/>.</summary>
    public static Uid operator +(Uid uid, long count) => new(uid.Value + count);

    /// <summary>The distance between two positions.</summary>
    public static long operator -(Uid a, Uid b) => a.Value - b.Value;

    /// <summary>Earlier than.</summary>
    public static bool operator <(Uid a, Uid b) => a.Value < b.Value;

    /// <summary>Later than.</summary>
    public static bool operator >(Uid a, Uid b) => a.Value > b.Value;

    /// <summary>Not later than.</summary>
    public static bool operator <=(Uid a, Uid b) => a.Value <= b.Value;

    /// <summary>Not earlier than.</summary>
    public static bool operator >=(Uid a, Uid b) => a.Value >= b.Value;
}
