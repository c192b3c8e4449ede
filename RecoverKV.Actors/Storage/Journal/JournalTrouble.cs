namespace RecoverKV.Actors.Storage;

/// <summary>Notifies the replica that journal writes are failing temporarily and are being retried.</summary>
/// <param name="What">A short description; null when writes succeed again.</param>
internal sealed record JournalTrouble(string? What);
