using System.Diagnostics;

namespace RecoverKV.Actors.Storage.Disk;

/// <summary>How a large file shares the disk with the journals, whose commits clients wait for.</summary>
internal enum DiskPace
{
    /// <summary>It is written back in small steps, with a pause after each for as long as it took.</summary>
    Throttled,

    /// <summary>It is written back without pauses, but only a little is queued at the disk at a time.</summary>
    Steady,

    /// <summary>It is written back as fast as the disk allows, and nothing waits for that.</summary>
    Hurried,

    /// <summary>It stays in the page cache for now.</summary>
    Deferred,
}

/// <summary>A large file that is written from front to back. Not thread-safe.</summary>
/// <param name="stream">The open file, which others may read, rename or delete.</param>
internal sealed class AppendedFile(FileStream stream) : IDisposable
{
    private const long Step = 512 * 1024;

    // What a steady pace queues beyond the step that it waits for.
    private const long Ahead = 2 * Step;

    // A step faster than this had no dirty pages to write.
    private static readonly TimeSpan Nothing = TimeSpan.FromMilliseconds(0.3);

    private long _started;

    public long Length { get; private set; } = stream.Length;

    /// <summary>
    /// Sleeps for the given time, but at most 250 ms, because a disk stall says nothing about the next step. It blocks
    /// the thread, because a timer could fire a scheduler tick late, which is ten times the duration of a step.
    /// </summary>
    public static void Throttle(TimeSpan time) =>
        Thread.Sleep((int)Math.Ceiling(Math.Min(time.TotalMilliseconds, 250)));

    public void Append(params ReadOnlyMemory<byte>[] buffers)
    {
        RandomAccess.Write(stream.SafeFileHandle, buffers, Length);
        foreach (var buffer in buffers) Length += buffer.Length;
    }

    public void Truncate(long length) => stream.SetLength(Length = length);

    /// <summary>Writes back most of what was appended, on Linux. This alone makes nothing durable.</summary>
    /// <exception cref="SyncFailedException">The disk failed. The file must be deleted.</exception>
    public void WriteBack(DiskPace pace)
    {
        for (; pace != DiskPace.Deferred && _started + Step <= Length; _started += Step)
        {
            var begun = Stopwatch.GetTimestamp();
            if (!WriteBack(_started, waits: pace == DiskPace.Throttled)) return;
            if (pace == DiskPace.Steady && _started >= Ahead) WriteBack(_started - Ahead, waits: true);
            if (pace == DiskPace.Throttled && Stopwatch.GetElapsedTime(begun) is var took && took > Nothing)
                Throttle(took);
        }
    }

    /// <summary>Makes everything written durable.</summary>
    /// <exception cref="SyncFailedException">The disk failed. The file must be deleted.</exception>
    public void Sync(DiskPace pace)
    {
        WriteBack(pace);
        FileSync.Flush(stream);
    }

    public void Dispose() => stream.Dispose();

    private bool WriteBack(long offset, bool waits) =>
        FileSync.TryWriteBack(stream.SafeFileHandle, stream.Name, offset, Step, waits);
}
