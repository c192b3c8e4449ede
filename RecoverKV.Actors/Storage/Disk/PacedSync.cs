using System.Diagnostics;
using Microsoft.Win32.SafeHandles;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Syncs a large file in small steps, and pauses after each for as long as it took. Journal commits, which clients wait
/// for, can then run between the steps. Not thread-safe.
/// </summary>
/// <param name="path">The file.</param>
internal sealed class PacedSync(string path) : IDisposable
{
    /// <summary>The length to which <see cref="Shorten"/> truncates a file, and the size of its steps.</summary>
    public const long ShortBytes = 2 * 1024 * 1024;

    private const long Step = 512 * 1024;

    // A step faster than this had no dirty pages to write.
    private static readonly TimeSpan Nothing = TimeSpan.FromMilliseconds(0.3);

    // An upper bound on the bytes appended at once: a few times the size of SQLite's cache.
    private const long Ahead = 64 * 1024 * 1024;
    private SafeFileHandle? _file;
    private long _from;

    /// <summary>Notes that writing restarts at the beginning of the file.</summary>
    public void Begin() => _from = 0;

    /// <summary>
    /// Writes back most of what was appended since the last call. <see cref="Finish"/> syncs the rest.
    /// </summary>
    /// <param name="end">The approximate end of the written data, if the file may be longer.</param>
    /// <exception cref="IOException">The disk fails.</exception>
    public void Run(long end = long.MaxValue) => _from = Sync(_from, Math.Min(end, _from + Ahead), isThrottled: true);

    /// <summary>Starts to write back the complete steps that were appended since the last call.</summary>
    /// <exception cref="IOException">The disk fails.</exception>
    public void Start()
    {
        var end = Length / Step * Step;
        if (end > _from && FileSync.TryWriteBack(Opened, path, _from, end - _from, waits: false)) _from = end;
    }

    private long Sync(long from, long to, bool isThrottled)
    {
        if (!OperatingSystem.IsLinux() || !File.Exists(path)) return from;
        var end = Math.Min(to, RandomAccess.GetLength(Opened));
        var last = from;
        for (; from < end; from += Step)
        {
            var begun = Stopwatch.GetTimestamp();
            // If write-back is not supported, Finish syncs the file in one step.
            if (!FileSync.TryWriteBack(Opened, path, from, Step)) break;
            var took = Stopwatch.GetElapsedTime(begun);
            if (took <= Nothing) continue;
            if (isThrottled && from + Step < end) Throttle(took);
            last = from;
        }

        return last;
    }

    /// <summary>
    /// Sleeps for the given time, but at most 250 ms, because a disk stall says nothing about the next step. It blocks
    /// the thread, because a timer could fire a scheduler tick late, which is ten times the duration of a step.
    /// </summary>
    public static void Throttle(TimeSpan time) =>
        Thread.Sleep((int)Math.Ceiling(Math.Min(time.TotalMilliseconds, 250)));

    /// <summary>The length of the file in bytes.</summary>
    public long Length => RandomAccess.GetLength(Opened);

    /// <summary>
    /// Truncates the file to <see cref="ShortBytes"/> in steps. A file system that discards freed blocks stalls all
    /// other writes for about a millisecond per MiB.
    /// </summary>
    /// <exception cref="IOException">The disk fails.</exception>
    public void Shorten()
    {
        for (var length = Length; length > ShortBytes;)
        {
            var begun = Stopwatch.GetTimestamp();
            RandomAccess.SetLength(Opened, length = Math.Max(ShortBytes, length - ShortBytes));
            Throttle(2 * Stopwatch.GetElapsedTime(begun));
        }
    }

    private SafeFileHandle Opened => _file ??= UnlockedFile.Open(path, FileAccess.ReadWrite);

    /// <summary>Makes everything written durable.</summary>
    /// <param name="isThrottled">Whether to pause between the steps.</param>
    /// <exception cref="IOException">The disk fails.</exception>
    public void Finish(bool isThrottled = true)
    {
        Sync(0, long.MaxValue, isThrottled);
        FileSync.Flush(Opened, path);
    }

    /// <summary>
    /// Overwrites the file with its own contents. After a failed sync, the system may treat unwritten pages as clean.
    /// This makes the next sync write them, even in another process. There must be no other writer.
    /// </summary>
    /// <exception cref="IOException">The disk fails.</exception>
    public void Rewrite()
    {
        var buffer = new byte[64 * 1024];
        for (long at = 0; RandomAccess.Read(Opened, buffer, at) is > 0 and var read; at += read)
            RandomAccess.Write(Opened, buffer.AsSpan(0, read), at);
    }

    /// <summary>Closes the file. Close SQLite's connections first, because this releases their locks on it.</summary>
    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }
}
