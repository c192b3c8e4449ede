namespace RecoverKV.Actors.Storage;

/// <summary>
/// The disk returned corrupt or incomplete data. The node quarantines its files and recovers from its peers (R11).
/// Never thrown for data that only a bug can have written, because all nodes would then quarantine their files at once.
/// </summary>
/// <param name="damage">What is damaged, and how: a sentence without its end.</param>
/// <param name="howToStartOver">What an operator can do where the node does not do it.</param>
/// <param name="cause">What it was found by.</param>
internal sealed class DamagedFolderException(string damage, string howToStartOver, Exception? cause)
    : NodeFailedException($"{damage}. {howToStartOver}", cause)
{
    /// <summary>What is damaged, and how: a sentence without its end.</summary>
    public string Damage => damage;
}
