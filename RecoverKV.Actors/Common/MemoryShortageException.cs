namespace RecoverKV.Actors;

/// <summary>A replica is stopped before it exhausts its node's heap. Its files are intact.</summary>
internal sealed class MemoryShortageException(string message) : NodeFailedException(message);
