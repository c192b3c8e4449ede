using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>A key before and after a revision.</summary>
/// <param name="Key">The key.</param>
/// <param name="Before">Its previous version, or null if it was created.</param>
/// <param name="After">Its new version, or null if it was deleted.</param>
public sealed record KeyChange(Key Key, KeyValue? Before, KeyValue? After);
