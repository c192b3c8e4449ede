namespace RecoverKV.Actors.Storage;

/// <summary>
/// The disk returned corrupt or incomplete data. The node quarantines its files and recovers from its peers (R11).
/// Never thrown for data that only a bug can have written, because all nodes would then quarantine their files at once.
/// </summary>
/// <param name="damage">Describes the damage, without a final period.</param>
/// <param name="howToStartOver">Instructions for the operator, if the node does not start over by itself.</param>
/// <param name="cause">The exception that revealed the damage.</param>
internal sealed class DamagedDataException(string damage, string howToStartOver, Exception? cause)
    : NodeFailedException($"{damage}. {howToStartOver}", cause)
{
    /// <summary>Describes the damage, without a final period.</summary>
    public string Damage => damage;
}
