using System.Net;
using System.Net.Sockets;

namespace RecoverKV.Client.Network;

/// <summary>Connects to a host that may have several addresses, of which only some work.</summary>
/// <remarks>Each address gets a socket of its own, because .NET tries only the first address on a socket whose handle
/// has been read. The next address is tried as soon as an attempt fails, or after a short delay while the earlier
/// attempts go on, so that an address that drops packets does not use up the time limit.</remarks>
internal static class TcpConnector
{
    // In milliseconds: the longest delay between two attempts, and the time by which all attempts have started.
    private const int MaxStagger = 250, AllStarted = 1000;

    /// <summary>Returns a socket that is connected to the first address that accepts.</summary>
    /// <param name="addresses">At least one address, in order of preference.</param>
    /// <param name="port">The port at each of them.</param>
    /// <param name="configure">Prepares each socket before it connects.</param>
    /// <param name="timeLimit">Ends all attempts.</param>
    /// <exception cref="SocketException">Every address failed.</exception>
    internal static Task<Socket> ConnectAsync(
        IPAddress[] addresses, int port, Action<Socket> configure, CancellationToken timeLimit) =>
        RaceAsync(addresses, (address, end) => AttemptAsync(address, port, configure, end), Task.Delay, timeLimit);

    /// <summary>Returns the first connection that succeeds, and closes the others.</summary>
    /// <param name="addresses">At least one address, in order of preference.</param>
    /// <param name="connect">Connects to one address.</param>
    /// <param name="delay">Waits for a number of milliseconds.</param>
    /// <param name="timeLimit">Ends all attempts.</param>
    /// <exception cref="SocketException">Every address failed.</exception>
    internal static async Task<T> RaceAsync<T>(
        IPAddress[] addresses, Func<IPAddress, CancellationToken, Task<T>> connect,
        Func<int, CancellationToken, Task> delay, CancellationToken timeLimit)
        where T : IDisposable
    {
        if (addresses is [var only]) return await connect(only, timeLimit).ConfigureAwait(false);

        using var race = CancellationTokenSource.CreateLinkedTokenSource(timeLimit);
        var stagger = Math.Min(MaxStagger, AllStarted / addresses.Length);
        List<Task<T>> attempts = [];
        List<Task> running = [];
        Task<T>? winner = null;
        while (winner is null && (running.Count > 0 || attempts.Count < addresses.Length))
        {
            if (attempts.Count < addresses.Length)
            {
                attempts.Add(connect(addresses[attempts.Count], race.Token));
                running.Add(attempts[^1]);
            }

            List<Task> awaited = [.. running];
            if (attempts.Count < addresses.Length) awaited.Add(delay(stagger, race.Token));
            running.Remove(await Task.WhenAny(awaited).ConfigureAwait(false));
            winner = attempts.Find(a => a.IsCompletedSuccessfully);
        }

        race.Cancel();
        await Task.WhenAll(running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var loser in attempts.Where(a => a != winner && a.IsCompletedSuccessfully))
            (await loser.ConfigureAwait(false)).Dispose();

        var errors = attempts.Select(a => a.Exception?.InnerException as SocketException).ToArray();
        if (winner is null && errors.All(e => e is not null)) throw Combine(addresses, errors!);
        // Without a winner, this throws the timeout, or an error that is not about the address.
        return await (winner ?? attempts[Array.IndexOf(errors, null)]).ConfigureAwait(false);
    }

    private static async Task<Socket> AttemptAsync(
        IPAddress address, int port, Action<Socket> configure, CancellationToken cancellation)
    {
        if (address.AddressFamily == AddressFamily.InterNetworkV6 && !Socket.OSSupportsIPv6)
            throw new SocketException((int)SocketError.AddressFamilyNotSupported);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            configure(socket);
            await socket.ConnectAsync(address, port, cancellation).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // For example: "Network is unreachable (2001:db8::1), Connection refused (10.0.0.1, 10.0.1.1)".
    private static SocketException Combine(IPAddress[] addresses, SocketException[] errors) => new(
        (int)errors[^1].SocketErrorCode,
        string.Join(", ", errors.Zip(addresses)
            .GroupBy(failed => failed.First.Message.TrimEnd('.'), failed => failed.Second)
            .Select(cause => $"{cause.Key} ({string.Join(", ", cause)})")));
}
