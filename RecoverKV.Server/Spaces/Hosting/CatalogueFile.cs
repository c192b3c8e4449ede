using System.IO.Hashing;
using System.Text;
using System.Text.Json;
using RecoverKV.Actors.Storage;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>The file <c>spaces/catalogue</c>: a line with the format and a CRC-32, and then JSON.</summary>
internal static class CatalogueFile
{
    public const string Name = "catalogue";

    /// <summary>The catalogue, and the id of the default space that it belongs to.</summary>
    /// <exception cref="IOException">It is damaged, or cannot be read.</exception>
    public static (Catalogue Catalogue, Guid Cluster) Read(string path)
    {
        try
        {
            if (File.ReadAllText(path).Split('\n', 2) is not [var header, var json] || header != HeaderOf(json))
                throw new IOException("it is damaged, or of a later format");
            var all = NodeJson.Decode<CatalogueDelta>(Encoding.UTF8.GetBytes(json));
            return (Catalogue.Empty.With(all), all.Cluster == Guid.Empty ? all.Pool : all.Cluster);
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
        var json = Encoding.UTF8.GetString(NodeJson.Encode(catalogue.After(0) with { Cluster = cluster })) + "\n";
        DurableFiles.CreateDirectory(root);
        DurableFiles.Write(Path.Combine(root, Name), $"{HeaderOf(json)}\n{json}");
    }

    private static string HeaderOf(string json) =>
        $"recoverkv catalogue 1 {Crc32.HashToUInt32(Encoding.UTF8.GetBytes(json)):x8}";
}
