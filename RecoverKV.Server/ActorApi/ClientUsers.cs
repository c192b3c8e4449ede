using System.Collections.Concurrent;
using Akka.Actor;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.ActorApi;

/// <summary>R16: the user of each client's actor system. Akka knows a client only by the address that it claims, so an
/// address stays with its user until no reply for that user can be on its way. Thread-safe.</summary>
/// <param name="common">The user of all clients; null if each is the user of its certificate.</param>
internal sealed class ClientUsers(Principal? common)
{
    // Longer than a request's deadline, and than an interrupted watch waits to notify its subscriber.
    private const long KeptMilliseconds = 60_000;

    private readonly ConcurrentDictionary<string, (Principal User, long KeptUntil)> _byOrigin = [];

    /// <summary>Whether all clients are one user.</summary>
    public bool AreOne => common is not null;

    /// <summary>The user of a sender; null if its actor system has not been connected of late.</summary>
    public Principal? Of(Address sender) => common
        ?? _byOrigin.GetValueOrDefault(RemoteFrames.OriginOf(sender.System, sender.Host, sender.Port)).User;

    /// <summary>Whether a user has been connected of late.</summary>
    public Func<Principal, bool> Recent() =>
        AreOne ? static _ => true : _byOrigin.Values.Select(entry => entry.User).ToHashSet().Contains;

    /// <summary>Keeps a connected client's address for its user. False if it belongs to another one.</summary>
    public bool Keep(AcceptedClient client)
    {
        var entry = (client.User, Environment.TickCount64 + KeptMilliseconds);
        return AreOne
            || _byOrigin.AddOrUpdate(client.Origin, entry, (_, old) => old.User == entry.User ? entry : old) == entry;
    }

    /// <summary>Frees the addresses of clients that are long gone.</summary>
    public void Sweep()
    {
        foreach (var entry in _byOrigin)
            if (entry.Value.KeptUntil < Environment.TickCount64) _byOrigin.TryRemove(entry);
    }
}
