namespace RecoverKV.Client;

/// <summary>Times of the client in milliseconds, and how much it lets wait.</summary>
internal static class Timing
{
    /// <summary>How often deadlines and retries are looked after; one timer serves all calls.</summary>
    internal const int Sweep = 20;

    /// <summary>Contact points are asked again after this, and a node that could not be reached is not tried
    /// before.</summary>
    internal const int ConnectRetry = 200;

    /// <summary>A connection must be there within this. A node that is cut off must not block its connection for longer
    /// than a call lasts.</summary>
    internal const int Connect = 2000;

    /// <summary>A client that is being disposed waits this long for the cluster to drop its stored results.</summary>
    internal const int Release = 200;

    /// <summary>The time limit of a login. A node hashes one password in about 0.2 s, and others may be queued.
    /// </summary>
    internal const int Login = 10_000;

    /// <summary>A refused password is not sent again for this long. A node allows a user 5 failures a minute from one
    /// address, and other clients may share both.</summary>
    internal const int PasswordRetry = 30_000;

    /// <summary>A connection over which nothing came for so long after something was sent is given up. Long enough that
    /// a busy machine is not taken for a cut line.</summary>
    internal const int ConnectionSilence = 6000;

    /// <summary>While no sequencer is known, nodes are asked at least this far apart, plus as much jitter.</summary>
    internal const int Poll = 50;

    /// <summary>Even a client that lacks nothing asks for the view this often: a node may be back in-sync.</summary>
    internal const int IdlePoll = 1000;

    /// <summary>The time between two sweeps of a client without calls. Each of them asks for the view.</summary>
    internal const int IdleSweep = IdlePoll + 2 * Poll + 1;

    /// <summary>The same for the client of a front, which would otherwise keep an idle node awake.</summary>
    internal const int FrontIdleSweep = 10_000;

    /// <summary>If the known nodes have not named a reachable sequencer for this long, the client also asks its contact
    /// points, and does so again every <see cref="Connect"/>.</summary>
    internal const int ContactFallback = 500;

    /// <summary>A connection to an address that is not in the view is closed when it has been unused for this long.
    /// It is shorter than <see cref="Connect"/>, so that the name of a contact point is resolved again.</summary>
    internal const int UnusedConnection = 1500;

    /// <summary>A silent node is probed this often.</summary>
    internal const int Probe = 200;

    /// <summary>A read that is not answered within this is asked of another node.</summary>
    internal const int ReadRetry = 250;

    /// <summary>A node that said that it may not answer reads is left alone for this.</summary>
    internal const int NotAlivePause = 100;

    /// <summary>A node that does not answer a write within this is asked whether it is there, and others who leads.
    /// </summary>
    internal const int WriteRetry = 500;

    /// <summary>A write that the node has got and did not answer within this is sent again; doubles with each
    /// such timeout.</summary>
    internal const int MaxWriteRetry = 2000;

    /// <summary>So many round trips of a question are waited too: an answer takes at least as long.</summary>
    internal const int WriteRetryTrips = 8;

    /// <summary>A node with watches that has been silent for so long is asked whether it is there.</summary>
    internal const int WatchSilence = 1000;

    /// <summary>If it has not answered after this, its watches go on at another one: within two seconds
    /// together.</summary>
    internal const int WatchDoubt = 800;

    /// <summary>A node that has not begun a watch within this is left; doubles with each such timeout.</summary>
    internal const int WatchBegin = 2000;

    /// <summary>First pause after a refusal; doubles up to <see cref="MaxBackoff"/>.</summary>
    internal const int Backoff = 5;

    /// <summary>The longest pause between two attempts of any call. With one <see cref="Sweep"/> it stays below
    /// 250 ms.</summary>
    internal const int MaxBackoff = 200;

    /// <summary>How long the disposals of leases wait, all together, for a cluster that does not respond. It covers a
    /// fail-over, and is far below the 10 s that Docker allows for a shutdown.</summary>
    internal const int Revocation = 2000;

    /// <summary>A message without any answer stops holding back others after this.</summary>
    internal const int MaxFlight = 25;

    /// <summary>Messages of one kind that a node may have without an answer; beyond it calls are gathered.</summary>
    internal const int MaxInFlightBatches = 3;

    /// <summary>Most calls in one message.</summary>
    internal const int MessageCalls = 512;

    /// <summary>Up to this many reads go in one message, however few others are under way.</summary>
    internal const int MessageFew = 32;

    /// <summary>Most bytes of keys and values in one message, unless a single call has more.</summary>
    internal const int MessageBytes = 256 * 1024;

    /// <summary>More of a kind may be under way to a node while less than this is: see
    /// <see cref="Connection.ByteWindow"/>.
    /// </summary>
    internal const int MinWindow = 1024 * 1024;

    /// <summary>As far as that goes up where answers come quickly.</summary>
    internal const int MaxWindow = 16 * 1024 * 1024;

    /// <summary>An answer within this was quick.</summary>
    internal const int Brisk = 100;

    /// <summary>An answer after more than this was slow.</summary>
    internal const int Sluggish = 500;

    /// <summary>The bytes that a version is taken to have while no answer has told.</summary>
    internal const int VersionBytes = 16 * 1024;

    /// <summary>How much longer an answer may take because so many bytes are under way with it: they cross a link of
    /// 8 Mbit/s in that time.</summary>
    internal static int Crossing(long bytes) => (int)(bytes / 1000);

    /// <summary>How long to wait after the given number of refusals in a row, at least one: with jitter, so that
    /// clients do not come back together.</summary>
    internal static int BackoffAfter(int refusals, Random random)
    {
        var full = Math.Min(MaxBackoff, Backoff << Math.Min(refusals - 1, 10));
        return full / 2 + random.Next(full / 2 + 1);
    }
}
