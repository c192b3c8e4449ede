namespace RecoverKV.Actors.Network;

/// <summary>A node works with nodes of the last release, and refuses older ones in the handshake.</summary>
internal static class OutdatedPeers
{
    /// <summary>What a node puts in the request's field for a key space.</summary>
    public const string ReleaseMark = "*";

    /// <summary>What this node states in a handshake: 8 for 0.8.</summary>
    public const int OwnRelease = 8;

    public const int OldestRelease = OwnRelease - 1;

    public static readonly string Refusal =
        $"a node older than 0.{OldestRelease}.0 cannot work with one of 0.{OwnRelease}.0; upgrade all nodes release by "
        + $"release to 0.{OldestRelease}.0 first, or stop all nodes and upgrade them together";
}
