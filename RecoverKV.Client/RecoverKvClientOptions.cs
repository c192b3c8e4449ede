using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Diagnostics;
using RecoverKV.Client.Network;

namespace RecoverKV.Client;

/// <summary>Options for a <see cref="RecoverKvClient"/>.</summary>
public sealed record RecoverKvClientOptions
{
    /// <summary>
    /// The time within which each call completes, with a result or an exception. The default is 10 seconds.
    /// </summary>
    public TimeSpan Deadline { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long <c>ConnectAsync</c> waits for a node to respond. The default is 10 seconds.
    /// </summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The TLS settings, or null for unencrypted connections. Nodes accept unencrypted connections only with
    /// <c>recoverkv.tls.mode = off</c>.
    /// </summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>Goes with orders to stop and cut nodes, which do them even with <c>recoverkv.chaos = off</c> if it is
    /// their <c>recoverkv.chaos-secret</c>; null: none.</summary>
    internal string? ChaosSecret { get; init; }

    /// <summary>Whether keys of <see cref="ReservedPrefix"/> may be written: by the gRPC endpoint only.</summary>
    internal bool WritesReservedKeys { get; init; }

    /// <summary>Whether the client serves a front of a node, which counts the requests in its own metrics.</summary>
    internal bool IsFront { get => field || LocalNode is not null; init; }

    /// <summary>For whom a client that is part of a node acts; null for other clients.</summary>
    internal Delegation? Delegation { get; init; }

    /// <summary>The node in this process, or null.</summary>
    internal ILocalNode? LocalNode { get; init; }

    /// <summary>Receives changes of the connections and of the sequencer, or null.</summary>
    internal IClusterListener? Listener { get; init; }

    internal void Validate()
    {
        Check(Deadline, nameof(Deadline));
        Check(ConnectTimeout, nameof(ConnectTimeout));
        CheckTls();
    }

    private void CheckTls()
    {
        if (Tls is null) return;
        try
        {
            Credentials.Load(Tls.Authority, Tls.Certificate, Tls.Key);
        }
        catch (BadCredentialsException e)
        {
            var file = e.Path.Length == 0 ? "missing" : $"\"{e.Path}\"";
            throw new ArgumentException($"{nameof(Tls)}.{e.File} is {file}: {e.Message}.", e);
        }
    }

    private static void Check(TimeSpan value, string name)
    {
        if (value <= TimeSpan.Zero || value > TimeSpan.FromDays(1))
            throw new ArgumentException($"{name} is {value}; it must be greater than zero and at most one day.");
    }
}
