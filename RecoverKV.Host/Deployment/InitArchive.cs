using System.CommandLine;
using RecoverKV.Actors.Configuration;
using RecoverKV.Host.Commands;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Host.Deployment;

/// <summary>The options with which <c>init</c> gives a new cluster an archive.</summary>
internal sealed class InitArchive
{
    /// <summary>The names of its secrets, in the cluster's directory, in each bundle and on each machine.</summary>
    public const string Keys = "archive.keys", Credentials = "archive.credentials";

    private readonly Option<string?> _url = Arguments.Text(
        "--archive", "URL", "Back up continuously to s3://BUCKET/PREFIX or a shared directory, with a new key.");

    private readonly Option<string?> _endpoint =
        Arguments.Text("--s3-endpoint", "URL", "The URL of the archive's S3-compatible store. Default: AWS.");

    private readonly Option<string?> _region = Arguments.Text("--s3-region", "NAME", "The bucket's region.");

    private readonly Option<string?> _credentials = Arguments.Text(
        "--s3-credentials-file", "FILE", "A file in the format of ~/.aws/credentials. Each bundle gets a copy.");

    public Option<string?>[] All => [_url, _endpoint, _region, _credentials];

    /// <summary>The settings as KEY=VALUE, and the contents of the secrets by name. Both are empty without an
    /// archive.</summary>
    /// <exception cref="UsageException">The options do not fit together, or the credentials cannot be read.</exception>
    public (List<string> Settings, Dictionary<string, string> Secrets) Read(ParseResult parsed, bool isNewCluster)
    {
        if (parsed.GetValue(_url) is not { } url)
            return Array.Find(All, option => parsed.GetValue(option) is not null) is { } given
                ? throw new UsageException($"{given.Name} requires --archive")
                : ([], []);
        if (!isNewCluster)
            throw new UsageException(
                "--archive applies only to a new cluster, and further nodes inherit it; for an existing cluster, see "
                + "docs/operate/backup.md");
        if (!ArchiveLocation.IsUrl(url) && !url.StartsWith('/'))
            throw new UsageException($"--archive: expected s3://BUCKET/PREFIX or an absolute path, got \"{url}\"");
        List<string> settings = [$"url={url}", $"key-file={NodeFile.InstallDirectory}/{Keys}"];
        var secrets = new Dictionary<string, string> { [Keys] = KeyRing.Generate() };
        if (parsed.GetValue(_endpoint) is { } endpoint) settings.Add($"s3.endpoint={endpoint}");
        if (parsed.GetValue(_region) is { } region) settings.Add($"s3.region={region}");
        if (parsed.GetValue(_credentials) is { } file)
        {
            settings.Add($"s3.credentials-file={NodeFile.InstallDirectory}/{Credentials}");
            secrets[Credentials] = ReadCredentials(file);
        }

        return (settings.ConvertAll(setting => $"recoverkv.archive.{setting}"), secrets);
    }

    // Only the selected profile is copied, because the others are not meant for the nodes.
    private static string ReadCredentials(string file)
    {
        try
        {
            var found = new Server.Archive.Stores.S3Credentials(new S3Options(), Environment.GetEnvironmentVariable)
                .FromFile(file);
            // After a space, # and ; would start a comment.
            var secret = found.SecretKey.Contains(' ') ? $"\"{found.SecretKey}\"" : found.SecretKey;
            return $"[default]\naws_access_key_id = {found.AccessKey}\naws_secret_access_key = {secret}\n"
                + (found.UseToken ? $"aws_session_token = {found.Token}\n" : "");
        }
        catch (ArchiveException e)
        {
            throw new UsageException(e.Message);
        }
    }
}
