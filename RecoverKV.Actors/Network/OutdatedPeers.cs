using System.Collections.Concurrent;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>Recognizes the nodes of 0.3.0 or earlier by their handshake requests. A node of 0.3.0 responds to a request
/// as later ones do, so its own requests also decide whether it is connected to. Thread-safe.</summary>
internal sealed class OutdatedPeers
{
    /// <summary>What nodes since 0.4.0 put in the request's field for a key space.</summary>
    public const string ReleaseMark = "*";

    public const string Refusal = "a node of 0.3.0 or earlier cannot work with one of 0.5.0 or later; upgrade all "
        + "nodes release by release to 0.4.0 first, or stop all nodes and upgrade them together";

    // In milliseconds. A refused node tries again sooner.
    private const long Remembered = 15_000;

    private readonly ConcurrentDictionary<string, long> _refusedAt = [];

    /// <summary>Takes a request whose sender has proven its id. Returns why it is refused, or null.</summary>
    public string? ObjectionTo(HandshakeRequest request)
    {
        if (request.Space.Length == 0) _refusedAt[request.From] = Environment.TickCount64;
        else _refusedAt.TryRemove(request.From, out _);
        return request.Space.Length == 0 ? Refusal : null;
    }

    /// <summary>Why a connection to this node is given up; null if it is not.</summary>
    public string? ObjectionTo(string node) =>
        _refusedAt.TryGetValue(node, out var at) && Environment.TickCount64 - at < Remembered ? Refusal : null;
}
