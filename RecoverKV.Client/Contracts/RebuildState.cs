namespace RecoverKV.Client.Contracts;

/// <summary>How far a node's replicas of key spaces are since its start. The numbers are part of the wire
/// format.</summary>
internal enum RebuildState
{
    /// <summary>The node does not report it.</summary>
    Unknown = 0,

    /// <summary>It does not know yet which replicas it should have.</summary>
    NoCatalogue = 1,
    InProgress = 2,

    /// <summary>Each has served, or belongs to a space without a quorum.</summary>
    Done = 3,
}
