using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>What a front tells its <see cref="WebServer"/>.</summary>
/// <param name="Name">What the port serves, for error messages.</param>
/// <param name="Host">A host name or an address. <c>localhost</c> is both loopback addresses.</param>
/// <param name="Port">The port.</param>
/// <param name="Remedy">What follows "choose another" if the port is in use.</param>
/// <param name="Log">Receives warnings.</param>
internal sealed record WebPort(string Name, string Host, int Port, string Remedy, Action<LoggedEvent> Log)
{
    /// <summary>Where it listens. By default, that is <see cref="Host"/> and <see cref="Port"/>.</summary>
    public IReadOnlyList<ListenUrl> Addresses { get => field ?? [new(Host, Port, Credentials is not null)]; init; }

    /// <summary>Resolves <see cref="Host"/>.</summary>
    public NameResolver Resolver { get; init; } = NameResolver.System;

    /// <summary>Where a native client that connects to this port is sent.</summary>
    public string? NativeAddress { get; init; }

    /// <summary>What a client is told that uses a version of HTTP that this port lacks.</summary>
    public string? WrongPortMessage { get; init; }

    /// <summary>The versions of HTTP.</summary>
    public required HttpProtocols Protocols { get; init; }

    /// <summary>The most connections at once.</summary>
    public required int MaxConnections { get; init; }

    /// <summary>The memory for its connections; null outside a node.</summary>
    public ByteBudget? Memory { get; init; }

    /// <summary>The connections that it admits although no memory is free.</summary>
    public int Spared { get; init; } = PortConnections.ForOperators;

    /// <summary>The port's certificates; null for a port without TLS.</summary>
    public NodeCredentials? Credentials { get; init; }

    /// <summary>Whether the front sees a client's certificate. If not, the certificate only admits it.</summary>
    public bool HasCertificateUsers { get; init; } = true;

    /// <summary>Whether the front requires client certificates request by request, so that the handshake does not. A
    /// certificate that is presented must be valid in any case.</summary>
    public bool ChecksCertificates { get; init; }

    /// <summary>Whether a new HTTP/2 connection must wait, because gRPC's balancers use every open one.</summary>
    public Func<bool> HoldsConnections { get; init; } = static () => false;

    /// <summary>Until this completes, the addresses are reserved, and refuse connections.</summary>
    public Task Opening { get; init; } = Task.CompletedTask;

    /// <summary>Called if the port stops accepting connections by itself.</summary>
    public Action<NodeFailedException>? Failed { get; init; }

    /// <summary>Sets the front's other limits and options.</summary>
    public Action<KestrelServerOptions> Configure { get; init; } = static _ => { };

    /// <summary>Surrounds each connection, from the time when its version of HTTP is known.</summary>
    public Func<ConnectionContext, ConnectionDelegate, Task> OnConnection { get; init; } =
        static (connection, next) => next(connection);
}
