namespace RecoverKV.Actors.Storage;

/// <summary>The journal's write-ahead log could not be copied into the database after an I/O error. The journal is not
/// used until that succeeds.</summary>
internal sealed class WalNotCopiedException(string reason, Exception? cause = null)
    : IOException($"the write-ahead log cannot be copied into the journal: {reason}", cause);
