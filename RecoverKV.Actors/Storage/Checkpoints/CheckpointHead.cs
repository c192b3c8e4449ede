using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage;

/// <summary>R10: the metadata of a checkpoint.</summary>
/// <param name="Replica">The name of the owning replica in its journal.</param>
/// <param name="Cluster">R12: the cluster id.</param>
/// <param name="Totals">The totals of the state.</param>
/// <param name="Base">The position at which the log continues.</param>
internal sealed record CheckpointHead(string Replica, Guid Cluster, StateTotals Totals, LogBase Base);
