using System.Globalization;
using System.Net.Sockets;

namespace RecoverKV.Actors.Network;

/// <summary>
/// Divides the file descriptors of the process among its uses. Without a limit, incoming connections could take all of
/// them, leaving none for peers, the journal or the runtime. Thread-safe.
/// </summary>
/// <remarks>The system assigns the lowest free number, so a socket's number shows how many are in use.</remarks>
/// <param name="limit">The process's limit on open files.</param>
internal sealed class FileDescriptorBudget(int limit)
{
    /// <summary>That of this process; without a limit where the system does not tell one.</summary>
    internal static FileDescriptorBudget OfProcess { get; } = ReadLimit();

    /// <summary>How many the process may have open.</summary>
    internal int Limit => limit;

    /// <summary>How many connections that have said nothing yet may wait; more are no sign of clients.</summary>
    internal int Silent => Math.Clamp(limit / 16, 8, 1024);

    /// <summary>How many replicas of key spaces can be open beside the default one. A new one holds 6 descriptors, and
    /// one that has written much 13: its lock, its event count, and the connections to its two databases.</summary>
    internal int Replicas => Math.Max(0, limit - 200) / 13;

    // Kept for peers, the journal, logs, and what the runtime opens in between.
    private int Kept => Math.Clamp(limit / 8, 16, 96);

    // Kept from peers as well.
    private int Last => Math.Clamp(limit / 32, 4, 32);

    private static FileDescriptorBudget ReadLimit()
    {
        const string name = "Max open files";
        try
        {
            foreach (var line in File.ReadLines("/proc/self/limits"))
            {
                if (!line.StartsWith(name, StringComparison.Ordinal)) continue;
                var soft = line[name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries)[0];
                if (int.TryParse(soft, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
                    return new FileDescriptorBudget(number);
            }
        }
        catch (Exception e) when (e is DirectoryNotFoundException or FileNotFoundException)
        {
            // Not Linux.
        }

        return new FileDescriptorBudget(int.MaxValue);
    }

    /// <summary>Whether a connection may be kept beside all that is open.</summary>
    internal bool MayKeep(Socket connection, bool isPeer) => NumberOf(connection) < limit - (isPeer ? Last : Kept);

    /// <summary>At most how many were left for clients when this connection was accepted.</summary>
    internal long FreeAfter(Socket connection) => limit - Kept - NumberOf(connection);

    /// <summary>Whether a process that listens by this socket can hold connections at all.</summary>
    /// <exception cref="TooFewDescriptorsException">It cannot.</exception>
    internal void Check(Socket server)
    {
        if (!MayKeep(server, isPeer: false)) throw new TooFewDescriptorsException(limit);
    }

    // Where descriptors have no such numbers, no limit is known either.
    private long NumberOf(Socket socket) => limit == int.MaxValue ? 0 : socket.SafeHandle.DangerousGetHandle();
}

/// <summary>The system allows this process too few file descriptors to hold connections.</summary>
/// <param name="limit">How many it may have open.</param>
internal sealed class TooFewDescriptorsException(int limit) : IOException(
    string.Create(
        CultureInfo.InvariantCulture,
        $"too few file descriptors: the limit of this process is {limit}; raise it (ulimit -n)"));
