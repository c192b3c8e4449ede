using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>The secret by which nodes, and their fronts, know each other.</summary>
internal static class ClusterSecret
{
    private static readonly byte[] OfProcess = RandomNumberGenerator.GetBytes(32);

    // The file of a local secret is read once, so that a node and its fronts agree even if it changes.
    private static readonly ConditionalWeakTable<NodeSettings, Lazy<byte[]>> Known = [];

    /// <summary>It is empty where certificates authenticate nodes, and in a single node that accepts no
    /// peers.</summary>
    public static Lazy<byte[]> Of(NodeSettings settings) =>
        Known.GetValue(settings.Space.Node ?? settings, static node => Read(node, isDryRun: false));

    /// <summary>Fails where <see cref="Of"/> would, but creates no file.</summary>
    public static void Check(NodeSettings settings) => _ = Read(settings, isDryRun: true);

    private static Lazy<byte[]> Read(NodeSettings settings, bool isDryRun)
    {
        if (settings.Secret.Length > 0 || settings.Tls.On) return new(Encoding.UTF8.GetBytes(settings.Secret));
        if (settings.Members.Count > 1 || settings.Pool.IsJoining)
            return new(Encoding.UTF8.GetBytes(LocalSecret.ReadOrMake(isDryRun)));
        // A single node runs without the file, and needs it only when its first peer connects.
        return new(() => Hosts.IsLoopback(settings.Self.Host) ? Encoding.UTF8.GetBytes(LocalSecret.OrEmpty()) : []);
    }

    /// <summary>The same for a <see cref="Client.Contracts.Delegation"/>. A node with neither a secret nor TLS trusts
    /// only its own process.</summary>
    public static Lazy<byte[]> ForDelegation(NodeSettings settings) => new(
        () => Of(settings).Value is var secret && (secret.Length > 0 || settings.Tls.On) ? secret : OfProcess,
        LazyThreadSafetyMode.PublicationOnly);
}
