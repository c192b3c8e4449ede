namespace RecoverKV.Client.Reverts;

/// <summary>The steps of a plan: in memory while they are small, and then in a temporary file that only this user can
/// read and that ends with the process. Add all steps before reading any.</summary>
/// <param name="limit">See <see cref="RevertTarget.MaxBytesInMemory"/>.</param>
internal sealed class RevertSpool(long? limit) : IDisposable
{
    private const int MaxBytesInMemory = 4 * 1024 * 1024;

    private BinaryWriter _writer = new(new MemoryStream());
    private long _count, _bytes;
    private FileStream? _file;

    public RevertCounts Counts { get; private set; }

    /// <summary>The size of the steps that write.</summary>
    public long WrittenBytes { get; private set; }

    /// <summary>The first steps that do not write.</summary>
    public List<RevertStep> Skipped { get; } = [];

    public IEnumerable<RevertStep> Steps => Read(new BinaryReader(_writer.BaseStream), 0, _count);

    public static FileStream CreatePrivate(string path, FileMode mode, FileOptions options = FileOptions.None)
    {
        var settings = new FileStreamOptions
        {
            Mode = mode,
            Access = FileAccess.ReadWrite,
            Share = FileShare.None,
            Options = options,
            BufferSize = 64 * 1024,
        };
        if (!OperatingSystem.IsWindows()) settings.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return new FileStream(path, settings);
    }

    /// <summary>Reads what <see cref="CopyTo"/> wrote.</summary>
    public static IEnumerable<RevertStep> Read(BinaryReader reader) =>
        Read(reader, reader.BaseStream.Position + sizeof(long), reader.ReadInt64());

    public void Add(RevertStep step)
    {
        (Counts, _count, _bytes) = (Counts.Add(step.Action), _count + 1, _bytes + step.Bytes);
        if (_bytes > limit)
            throw new InvalidRequestException("This revert is too large for the console. Use recoverkv revert.");
        if (step.IsWrite) WrittenBytes += step.Bytes;
        else if (Skipped.Count < RevertResult.MaxListed) Skipped.Add(step with { Key = step.Key.Detach() });
        try
        {
            if (limit is null && _file is null && _bytes > MaxBytesInMemory) MoveToFile();
            _writer.Write(step.Key.Length);
            _writer.Write(step.Key.Bytes.Span);
            _writer.Write((byte)step.Action);
            _writer.Write(step.Value.Length);
            _writer.Write(step.Value.Span);
            _writer.Write(step.Uid);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new NotDoneException($"The plan needs a temporary file in {Path.GetTempPath()}: {e.Message}", e);
        }
    }

    public void CopyTo(BinaryWriter other)
    {
        other.Write(_count);
        _writer.BaseStream.Position = 0;
        _writer.BaseStream.CopyTo(other.BaseStream, MaxBytesInMemory);
    }

    public void Dispose()
    {
        try
        {
            _writer.Dispose();
        }
        catch (IOException)
        {
            // The last bytes did not fit on the disk. The file is closed all the same.
        }
    }

    private static IEnumerable<RevertStep> Read(BinaryReader reader, long position, long count)
    {
        for (var stream = reader.BaseStream; count > 0; count--)
        {
            // Several enumerations may share the stream.
            if (stream.Position != position) stream.Position = position;
            var step = new RevertStep(Bytes(), (RevertAction)reader.ReadByte(), Bytes()) { Uid = reader.ReadInt64() };
            position = stream.Position;
            yield return step;
        }

        byte[] Bytes() => reader.ReadBytes(reader.ReadInt32());
    }

    private void MoveToFile()
    {
        var path = Path.Combine(Path.GetTempPath(), $"recoverkv-revert-{Guid.NewGuid():N}");
        var memory = (MemoryStream)_writer.BaseStream;
        _writer = new BinaryWriter(_file = CreatePrivate(path, FileMode.CreateNew, FileOptions.DeleteOnClose));
        // Only Windows deletes it by itself when the process is killed.
        if (!OperatingSystem.IsWindows()) File.Delete(path);
        memory.WriteTo(_file);
    }
}
