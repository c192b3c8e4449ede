namespace RecoverKV.Client.Extensions;

/// <summary>Options for the distributed cache.</summary>
public sealed class RecoverKvCacheOptions
{
    /// <summary>The text that is put before each cache key. The default is <c>cache/</c>.</summary>
    public string KeyPrefix { get; set; } = "cache/";

    /// <summary>The service key of the client to use, or null for the client without a key.</summary>
    public string? ClientName { get; set; }
}
