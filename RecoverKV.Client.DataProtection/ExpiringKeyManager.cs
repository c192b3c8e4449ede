using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.DataProtection.KeyManagement;

namespace RecoverKV.Client.DataProtection;

/// <summary>Data Protection's own manager, whose cache can also expire for a change that another process made.
/// Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The token sources have no timer and need no disposal.")]
internal sealed class ExpiringKeyManager(XmlKeyManager keys) : IDeletableKeyManager
{
    private readonly Lock _gate = new();
    private CancellationTokenSource? _expiry;

    public bool CanDeleteKeys => keys.CanDeleteKeys;

    public void ExpireCache()
    {
        lock (_gate) _expiry?.Cancel();
    }

    public CancellationToken GetCacheExpirationToken()
    {
        lock (_gate)
        {
            if (_expiry is { IsCancellationRequested: false }) return _expiry.Token;
            _expiry?.Dispose();
            return (_expiry = CancellationTokenSource.CreateLinkedTokenSource(keys.GetCacheExpirationToken())).Token;
        }
    }

    public IKey CreateNewKey(DateTimeOffset activationDate, DateTimeOffset expirationDate) =>
        keys.CreateNewKey(activationDate, expirationDate);

    public IReadOnlyCollection<IKey> GetAllKeys() => keys.GetAllKeys();

    public void RevokeKey(Guid keyId, string? reason = null) => keys.RevokeKey(keyId, reason);

    public void RevokeAllKeys(DateTimeOffset revocationDate, string? reason = null) =>
        keys.RevokeAllKeys(revocationDate, reason);

    public bool DeleteKeys(Func<IKey, bool> shouldDelete) => keys.DeleteKeys(shouldDelete);
}
