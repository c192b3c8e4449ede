namespace RecoverKV.Actors.Storage;

/// <summary>
/// The data directory is intact but temporarily unusable: the disk is full, or another process has locked the journal.
/// </summary>
internal sealed class StorageUnavailableException(string message, Exception inner)
    : NodeFailedException(message, inner);
