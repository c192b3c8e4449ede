using System.Net;

namespace RecoverKV.Actors.Access;

/// <summary>Where a client's connection comes from.</summary>
/// <param name="Address">Its address; null if it has none, as on a Unix socket.</param>
/// <param name="IsEncrypted">Whether it uses TLS.</param>
internal readonly record struct Origin(IPAddress? Address, bool IsEncrypted)
{
    /// <summary>Whether its traffic stays on this machine.</summary>
    public bool IsLoopback => Plain is null || IPAddress.IsLoopback(Plain);

    /// <summary>What attempts are counted by: the address, or an IPv6 address's /64 network.</summary>
    public string Source =>
        Plain?.GetAddressBytes() is { Length: 16 } bytes ? Convert.ToHexString(bytes, 0, 8) : $"{this}";

    private IPAddress? Plain => Address is { IsIPv4MappedToIPv6: true } ? Address.MapToIPv4() : Address;

    /// <inheritdoc/>
    public override string ToString() => Plain?.ToString() ?? "this machine";
}
