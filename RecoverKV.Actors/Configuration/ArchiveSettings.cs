namespace RecoverKV.Actors.Configuration;

/// <summary>Continuous backup: <c>recoverkv.archive</c> in hocon/reference.conf.</summary>
/// <param name="Location">Where the archive is.</param>
/// <param name="KeyFile">The file of the encryption keys; null if the archive is not encrypted.</param>
/// <param name="Interval">The time between two uploads.</param>
/// <param name="Retention">For how long every point stays restorable.</param>
internal sealed record ArchiveSettings(ArchiveLocation Location, string? KeyFile, TimeSpan Interval, TimeSpan Retention)
{
    /// <summary>Null if the node has no archive.</summary>
    /// <exception cref="InvalidSettingsException">One of the settings is invalid.</exception>
    public static ArchiveSettings? Read(SettingsReader read, string data)
    {
        var (url, keyFile) = (read.PathText("archive.url"), read.FullPath("archive.key-file"));
        var isEncrypted = read.Choice("archive.encryption", SettingsReader.OnOff);
        var interval = read.Duration("archive.interval");
        var retention = read.DurationOrUnlimited("archive.retention", mostHours: 10 * 366 * 24);
        var s3 = new S3Options
        {
            Endpoint = read.Try(
                () => S3Options.ParseEndpoint(read.Text("archive.s3.endpoint"), "recoverkv.archive.s3.endpoint"), null),
            Region = read.Try(
                () => S3Options.ParseRegion(read.Text("archive.s3.region"), "recoverkv.archive.s3.region"), null),
            UsesPathStyle = read.IsAuto("archive.s3.path-style")
                ? null
                : read.Choice("archive.s3.path-style", SettingsReader.OnOff),
            CredentialsFile = read.FullPath("archive.s3.credentials-file") is { Length: > 0 } file ? file : null,
            UsesMetadataService = read.Choice("archive.s3.metadata-credentials", SettingsReader.OnOff),
        };
        if (url.Length == 0) return null;
        var location = ArchiveLocation.Parse(url, "recoverkv.archive.url", s3);
        if (location.Bucket is null && data.Length > 0 && IsWithin(location.Path, data))
            read.Refuse(InvalidSettingsException.Expected(
                "recoverkv.archive.url", SettingsReader.Quote(url), "a directory outside recoverkv.data"));
        if (isEncrypted && keyFile.Length == 0)
            read.Refuse(InvalidSettingsException.Expected(
                "recoverkv.archive.key-file", "", "a file from `recoverkv archive keygen`",
                "The archive holds all data and the password hashes. To store it without a key, set "
                + "recoverkv.archive.encryption = off."));
        if (!isEncrypted && keyFile.Length > 0)
            read.Refuse(InvalidSettingsException.Of(
                "recoverkv.archive.encryption", "off", "remove either this setting or recoverkv.archive.key-file"));
        return new ArchiveSettings(location, isEncrypted ? keyFile : null, interval, retention);
    }

    private static bool IsWithin(string path, string directory) => (path + Path.DirectorySeparatorChar).StartsWith(
        Path.TrimEndingDirectorySeparator(directory) + Path.DirectorySeparatorChar, StringComparison.Ordinal);
}
