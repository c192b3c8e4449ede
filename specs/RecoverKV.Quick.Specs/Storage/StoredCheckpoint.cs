using Microsoft.Data.Sqlite;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;

namespace RecoverKV.Specs.Storage;

/// <summary>Writes, loads and damages checkpoint files.</summary>
internal static class StoredCheckpoint
{
    /// <summary>Writes a new file. Without a head, it stays incomplete.</summary>
    public static void Write(string path, StateCapture capture, CheckpointHead? head)
    {
        using var file = CheckpointBuilder.Create(path);
        while (capture.Next(3, 1000) is { } part) file.AddCaptured(part);
        if (head is null) file.EndRecords();
        else file.Finish(head);
    }

    public static (CheckpointHead? Head, KeyValueState State) Load(string path)
    {
        var state = new KeyValueState();
        using var file = CheckpointFile.TryOpen(path);
        file?.Load(state);
        return (file?.Head, state);
    }

    /// <summary>Copies a committed sample. The samples themselves never change.</summary>
    public static void CopySample(string name, string path) => File.WriteAllBytes(
        path, File.ReadAllBytes(Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Storage", name)));

    /// <summary>Runs SQL on a file of the formats 1 to 6, and returns the first value of the result.</summary>
    public static object? Execute(string path, string sql)
    {
        using var connection = new SqliteConnection(JournalFile.ConnectionString(path, pooling: false));
        connection.Open();
        return JournalFile.Scalar(connection, sql);
    }

    /// <summary>Changes the last byte of the first part of a kind.</summary>
    public static void DamagePart(string path, StateKind kind)
    {
        var bytes = File.ReadAllBytes(path);
        using (var file = (PartFile)CheckpointFile.Open(path))
            bytes[file.PartsOf(kind)[0].Offset + file.PartsOf(kind)[0].Length - 1] ^= 1;
        File.WriteAllBytes(path, bytes);
    }

    /// <summary>Writes an index with a valid checksum that lacks the parts of a kind.</summary>
    public static void DropParts(string path, StateKind kind)
    {
        var bytes = File.ReadAllBytes(path);
        using (var file = (PartFile)CheckpointFile.Open(path))
        {
            var parts = Enum.GetValues<StateKind>().SelectMany(file.PartsOf).OrderBy(part => part.Offset).ToList();
            var end = (int)parts[^1].Offset + parts[^1].Length;
            bytes = [.. bytes[..end], .. PartFormat.EndOf(file.Head, parts.Where(p => p.Kind != (int)kind), end)];
        }

        File.WriteAllBytes(path, bytes);
    }
}
