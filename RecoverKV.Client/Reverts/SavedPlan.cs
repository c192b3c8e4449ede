using System.Security.Cryptography;
using System.Text;
using static System.IO.Path;

namespace RecoverKV.Client.Reverts;

/// <summary>The file of a revert that takes several writes, from before the first until after the last. If they compact
/// the key history and the process ends, only this file still has the old values.</summary>
internal sealed class SavedPlan(string directory, string name, string time)
{
    /// <summary>Null while there is no file.</summary>
    public string? Path { get; private set; }

    /// <summary>Looks for the file of a revert. Returns null for a revert that never has one.</summary>
    public static SavedPlan? For(Guid cluster, KeyRange range, RevertTarget target)
    {
        if (target is not { ResumeDirectory: { } directory, Source: null }) return null;
        var subject = $"{cluster} {target.IsUndo} {Convert.ToHexString(range.From.Span)} "
            + Convert.ToHexString(range.To.GetValueOrDefault().Span)
            + (target.Last > target.Revision ? $" {target.Last}" : "");
        var name = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(subject)), 0, 16);
        var time = $"t{target.Time?.ToUnixTimeSeconds()}";
        // A revert to a time can also be completed by its revision.
        var pattern = target.Time is null ? $"{name}-{target.Revision}-*.plan" : $"{name}-*-{time}.plan";
        var files = Directory.Exists(directory) ? Directory.GetFiles(directory, pattern, new EnumerationOptions()) : [];
        return new SavedPlan(directory, name, time) { Path = files.FirstOrDefault() };
    }

    /// <exception cref="IOException">The file is damaged.</exception>
    public static (long Revision, long Planned, IEnumerable<RevertStep> Steps) Read(BinaryReader reader)
    {
        if (!reader.ReadBytes(SHA256.HashSizeInBytes).AsSpan().SequenceEqual(SHA256.HashData(reader.BaseStream)))
            throw new IOException("Its checksum is wrong.");
        reader.BaseStream.Position = SHA256.HashSizeInBytes;
        return (reader.ReadInt64(), reader.ReadInt64(), RevertSpool.Read(reader));
    }

    public void Save(long revision, long planned, RevertSpool spool)
    {
        if (Path is not null) return;
        var (part, path) = (Combine(directory, $"{name}.part"), Combine(directory, $"{name}-{revision}-{time}.plan"));
        try
        {
            const UnixFileMode Own = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
            if (OperatingSystem.IsWindows()) Directory.CreateDirectory(directory);
            else Directory.CreateDirectory(directory, Own);
            using (var file = RevertSpool.CreatePrivate(part, FileMode.Create, FileOptions.WriteThrough))
            using (var writer = new BinaryWriter(file))
            {
                file.Position = SHA256.HashSizeInBytes;
                writer.Write(revision);
                writer.Write(planned);
                spool.CopyTo(writer);
                file.Position = SHA256.HashSizeInBytes;
                var checksum = SHA256.HashData(file);
                file.Position = 0;
                file.Write(checksum);
            }

            File.Move(part, path, overwrite: true);
            Path = path;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A read-only home directory must not prevent a recovery. Another run then depends on the key history.
            if (File.Exists(part)) File.Delete(part);
        }
    }

    public void Delete()
    {
        if (File.Exists(Path)) File.Delete(Path);
        Path = null;
    }
}
