using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>Where an archive is.</summary>
/// <param name="Bucket">The S3 bucket; null for a directory.</param>
/// <param name="Path">The prefix in the bucket, without a slash at either end, or the directory's full path.</param>
/// <param name="S3">How the bucket is reached.</param>
internal sealed record ArchiveLocation(string? Bucket, string Path, S3Options S3)
{
    private const string Scheme = "s3://";

    /// <param name="url">The text.</param>
    /// <param name="origin">The setting or option, for an error.</param>
    /// <param name="s3">How a bucket is reached.</param>
    /// <exception cref="InvalidSettingsException">It is neither an S3 URL nor a path.</exception>
    public static ArchiveLocation Parse(string url, string origin, S3Options s3)
    {
        if (StrayCharacters.Find(url) is { } stray) throw new InvalidSettingsException($"{origin}: it {stray}.");
        if (url.StartsWith("file:///", StringComparison.OrdinalIgnoreCase)) url = new Uri(url).LocalPath;
        if (!IsUrl(url))
        {
            var (directory, _) = HomePath.Expand(url);
            return new ArchiveLocation(null, System.IO.Path.GetFullPath(directory), s3);
        }

        S3Options.RefuseCredentials(url, origin);
        var parts = url.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            ? url[Scheme.Length..].TrimEnd('/').Split('/')
            : [];
        var isValid = parts is [{ Length: >= 3 and <= 63 } bucket, ..] && url.Length <= 512
            && bucket.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '_')
            && parts.All(part => part is not ("" or "." or ".."));
        return isValid
            ? new ArchiveLocation(parts[0], string.Join('/', parts[1..]), s3)
            : throw InvalidSettingsException.Expected(
                origin, SettingsReader.Quote(url), "s3://BUCKET/PREFIX or a directory",
                "The address of an S3-compatible store is given separately, as its endpoint.");
    }

    /// <summary>Whether a text is meant as a URL, even a mistyped one, and not as a path.</summary>
    public static bool IsUrl(string text) =>
        text.Contains("://", StringComparison.Ordinal) || text.StartsWith("s3:", StringComparison.OrdinalIgnoreCase);

    /// <inheritdoc/>
    public override string ToString() => Bucket is null ? Path : $"{Scheme}{Bucket}/{Path}".TrimEnd('/');
}

/// <summary><c>recoverkv.archive.s3</c> in hocon/reference.conf. Null stands for the default.</summary>
internal sealed record S3Options
{
    public Uri? Endpoint { get; init; }

    public string? Region { get; init; }

    public bool? UsesPathStyle { get; init; }

    public string? CredentialsFile { get; init; }

    public bool UsesMetadataService { get; init; }

    /// <exception cref="InvalidSettingsException">It is not an HTTP URL.</exception>
    public static Uri? ParseEndpoint(string? text, string origin)
    {
        if (string.IsNullOrEmpty(text)) return null;
        RefuseCredentials(text, origin);
        return Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https"
            ? url
            : throw InvalidSettingsException.Expected(
                origin, SettingsReader.Quote(text), "a URL like \"https://s3.example.com:9000\"");
    }

    /// <exception cref="InvalidSettingsException">It cannot be part of a host name.</exception>
    public static string? ParseRegion(string? text, string origin) => string.IsNullOrEmpty(text) ? null
        : text.Length <= 63 && text.All(c => char.IsAsciiLetterOrDigit(c) || c == '-') ? text
        : throw InvalidSettingsException.Expected(origin, SettingsReader.Quote(text), "a region like eu-west-1");

    /// <summary>Refuses a URL that may hold a secret, without repeating it.</summary>
    public static void RefuseCredentials(string url, string origin)
    {
        if (url.AsSpan().ContainsAny('@', '?'))
            throw new InvalidSettingsException(
                $"{origin}: the URL must not have credentials or a query. Put credentials in a file or in the "
                + "environment.");
    }
}
