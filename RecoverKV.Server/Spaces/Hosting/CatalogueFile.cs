using System.IO.Hashing;
using System.Text;
using System.Text.Json;
using RecoverKV.Actors.Storage;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>The file <c>spaces/catalogue</c>: a line with the format and a CRC-32, and a line of JSON. Each further
/// line has a CRC-32 and the JSON of one later change.</summary>
internal static class CatalogueFile
{
    public const string Name = "catalogue";

    /// <summary>The catalogue, and the id of the default space that it belongs to.</summary>
    /// <exception cref="IOException">It is damaged, or cannot be read.</exception>
    public static (Catalogue Catalogue, Guid Cluster) Read(string path)
    {
        try
        {
            // What follows the last line break is empty, or a change whose writing was interrupted.
            if (ReadText(path).Split('\n') is not [var header, var json, .. var changes, _] || header != HeaderOf(json))
                throw Damaged();
            var all = Decode(json);
            var catalogue = Catalogue.Empty.With(all);
            foreach (var (index, line) in changes.Index())
            {
                if (line.Split(' ', 2) is [var checksum, var change] && checksum == ChecksumOf(change))
                    catalogue = catalogue.With(Decode(change));
                // A power cut can leave a hole in the last one.
                else if (index < changes.Length - 1)
                    throw Damaged();
            }

            return (catalogue, all.Cluster == Guid.Empty ? all.Pool : all.Cluster);
        }
        catch (Exception e) when (e is UnauthorizedAccessException or JsonException)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <param name="root">The directory <c>spaces</c>.</param>
    /// <param name="catalogue">The catalogue.</param>
    /// <param name="cluster">The id of its default space.</param>
    public static void Write(string root, Catalogue catalogue, Guid cluster)
    {
        var json = Encode(catalogue.After(0) with { Cluster = cluster });
        DurableFiles.CreateDirectory(root);
        DurableFiles.Write(Path.Combine(root, Name), $"{HeaderOf(json)}\n{json}\n");
    }

    /// <summary>Adds a change to a file whose last write has succeeded.</summary>
    public static void Append(string path, CatalogueDelta change)
    {
        var json = Encode(change);
        using var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.Read);
        file.Seek(0, SeekOrigin.End);
        file.Write(Encoding.UTF8.GetBytes($"{ChecksumOf(json)} {json}\n"));
        FileSync.Flush(file);
    }

    // `node --check` reads beside a node that may be appending.
    private static string ReadText(string path)
    {
        using var reader = new StreamReader(File.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        return reader.ReadToEnd();
    }

    private static IOException Damaged() => new("it is damaged, or of a later format");

    private static string Encode(CatalogueDelta delta) => Encoding.UTF8.GetString(NodeJson.Encode(delta));

    private static CatalogueDelta Decode(string json) => NodeJson.Decode<CatalogueDelta>(Encoding.UTF8.GetBytes(json));

    private static string HeaderOf(string json) => $"recoverkv catalogue 1 {ChecksumOf(json)}";

    private static string ChecksumOf(string json) => $"{Crc32.HashToUInt32(Encoding.UTF8.GetBytes(json + "\n")):x8}";
}
