using System.Security.Cryptography;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Server.Archive.Format;

/// <summary>The keys of a key file: one to a line, 32 bytes in hex or base64. The first one encrypts, and all of them
/// decrypt. Immutable.</summary>
internal sealed class KeyRing
{
    public const int KeyBytes = 32, IdBytes = 8;

    private readonly List<(string Id, byte[] Key)> _keys;

    private KeyRing(IEnumerable<byte[]> keys) => _keys = [.. keys.Select(key => (IdOf(key), key))];

    /// <summary>The ids of the keys.</summary>
    public IEnumerable<string> Ids => _keys.Select(key => key.Id);

    /// <summary>The id of the key that encrypts; empty if there is none.</summary>
    public string CurrentId => _keys.Count > 0 ? _keys[0].Id : "";

    /// <summary>The keys of a file, or none if that is null.</summary>
    /// <exception cref="ArchiveException">It cannot be read, or is not a key file.</exception>
    public static KeyRing Load(string? path)
    {
        if (path is null) return new KeyRing([]);
        var lines = SecretFile.Lines(path, "key file");
        return lines.Count == 0
            ? throw new ArchiveException($"the key file {path} has no key; create one with `recoverkv archive keygen`")
            : new KeyRing(lines.Select(line => Decode(line.Text) ?? throw new ArchiveException(
                $"the key file {path}, line {line.Number}: expected a key of {KeyBytes} bytes, in hex or base64")));
    }

    /// <summary>The lines of a key file for a new key.</summary>
    public static string Generate()
    {
        var key = RandomNumberGenerator.GetBytes(KeyBytes);
        return $"# RecoverKV archive key {IdOf(key)}\n{Convert.ToHexStringLower(key)}\n";
    }

    /// <summary>Creates a key file, or puts a new key before those of an existing one.</summary>
    public static KeyRing Write(string path, bool rotates)
    {
        if (rotates) Load(path);
        var text = Generate() + (rotates ? File.ReadAllText(path) : "");
        var draft = $"{path}.{Guid.NewGuid():N}";
        using (var writer = PrivateFile.Open(draft, FileMode.CreateNew)) writer.Write(text);
        if (rotates) Overwrite(path, draft);
        else DurableFiles.Publish(draft, path, overwrite: false);
        return Load(path);
    }

    /// <summary>The key with this id; null if there is none.</summary>
    public byte[]? Find(string id) => _keys.Find(key => key.Id == id).Key;

    // In place, which keeps the owner, the mode and any link. The draft has all keys until that is durable.
    private static void Overwrite(string path, string draft)
    {
        FileSync.Flush(draft);
        using (var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            file.Write(File.ReadAllBytes(draft));
            file.SetLength(file.Position);
            FileSync.Flush(file);
        }

        File.Delete(draft);
    }

    private static string IdOf(byte[] key) =>
        Convert.ToHexStringLower(HMACSHA256.HashData(key, "recoverkv archive key id"u8), 0, IdBytes);

    private static byte[]? Decode(string text)
    {
        if (text.Length == 2 * KeyBytes && text.All(char.IsAsciiHexDigit)) return Convert.FromHexString(text);
        var key = new byte[KeyBytes];
        return Convert.TryFromBase64String(text, key, out var length) && length == KeyBytes ? key : null;
    }
}
