using System.CommandLine;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Stores;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands;

/// <summary>The options with which a command reads an archive. None of them takes a secret.</summary>
internal sealed class ArchiveOptions
{
    public const string KeyVariable = "RECOVERKV_ARCHIVE_KEY_FILE";

    private readonly Option<string?> _keyFile =
        Arguments.Text("--key-file", "FILE", $"The archive's key file. Default: ${KeyVariable}.");

    private readonly Option<string?> _cluster = Arguments.Text(
        "--cluster", "ID", "The ID of the cluster, or its first characters, if the archive has several.");

    private readonly Option<string?> _endpoint = Arguments.Text(
        "--s3-endpoint", "URL",
        "The URL of an S3-compatible store. Default: $AWS_ENDPOINT_URL_S3, $AWS_ENDPOINT_URL, or else AWS.");

    private readonly Option<string?> _region = Arguments.Text(
        "--s3-region", "NAME", "The bucket's region. Default: $AWS_REGION, $AWS_DEFAULT_REGION, or else us-east-1.");

    private readonly Option<string?> _credentials = Arguments.Text(
        "--s3-credentials-file", "FILE", "A file in the format of ~/.aws/credentials. Default: the environment.");

    private readonly Option<string?> _pathStyle = Arguments.Text(
        "--s3-path-style", "on|off", "Whether the bucket is named in the path. Default: on if there is an endpoint.");

    private readonly Option<bool> _metadata = Arguments.Flag(
        "--s3-metadata-credentials", "Ask the cloud's metadata service if there are no other credentials.");

    public ArchiveOptions(Command command)
    {
        _pathStyle.AcceptOnlyFromAmong("on", "off");
        command.With(All);
        SpaceOption.AddTo(command);
    }

    public Option[] All => [_keyFile, _cluster, _endpoint, _region, _credentials, _pathStyle, _metadata];

    public bool NamesCluster(ParseResult parsed) => parsed.GetValue(_cluster) is not null;

    /// <summary>Runs work on each cluster that the options select. They also name the space if it is null.</summary>
    /// <exception cref="CommandFailedException">There is none, or the archive cannot be read.</exception>
    public async Task<T> UseAllAsync<T>(
        ParseResult parsed, string url, string? space, Func<List<ClusterArchive>, ArchiveCoverage, Task<T>> work,
        CancellationToken cancellation)
    {
        var location = LocationOf(parsed, url);
        try
        {
            var keys = KeyRing.Load(parsed.GetValue(_keyFile) ?? Variable(KeyVariable));
            using var store = IObjectStore.Open(location);
            space ??= SpaceOption.Read(parsed) ?? Client.SpaceName.Default;
            var clusters = await ClusterArchive.ClustersAsync(store, space, cancellation);
            var coverage = await ArchiveCoverage.ReadAsync(store, space, cancellation);
            if (clusters.Count == 0 && coverage.Others is [_, ..] others)
                throw new CommandFailedException(
                    $"there is no archive of the key space {space} at {location}; it has {string.Join(", ", others)}");
            if (clusters.Count == 0)
                throw new CommandFailedException(
                    location.Bucket is null && space == Client.SpaceName.Default && Directory.Exists(location.Path)
                        ? $"{location} is a directory, not a backup file, and it has no archive"
                        : $"there is no archive of the key space {space} at {location}");
            var wanted = parsed.GetValue(_cluster) ?? "";
            var chosen = clusters.FindAll(id => $"{id:D}".StartsWith(wanted, StringComparison.OrdinalIgnoreCase));
            if (chosen.Count == 0)
                throw new UsageException($"--cluster {wanted}: the archive has only {string.Join(", ", clusters)}");
            return await work(chosen.ConvertAll(id => new ClusterArchive(store, space, id, () => keys)), coverage);
        }
        catch (ArchiveException e)
        {
            throw new CommandFailedException(e.Message);
        }
    }

    /// <summary>Runs work on the one cluster that the options select.</summary>
    /// <exception cref="UsageException">There are several.</exception>
    public Task<T> UseAsync<T>(
        ParseResult parsed, string url, Func<ClusterArchive, ArchiveCoverage, Task<T>> work,
        CancellationToken cancellation) =>
        UseAllAsync(
            parsed, url, null,
            async (archives, coverage) =>
                await work(await ArchiveSelection.OnlyAsync(archives, cancellation), coverage),
            cancellation);

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    private ArchiveLocation LocationOf(ParseResult parsed, string url) => ArchiveLocation.Parse(url, "URL", new S3Options
    {
        Endpoint = S3Options.ParseEndpoint(
            parsed.GetValue(_endpoint) ?? Variable("AWS_ENDPOINT_URL_S3") ?? Variable("AWS_ENDPOINT_URL"),
            _endpoint.Name),
        Region = S3Options.ParseRegion(parsed.GetValue(_region), _region.Name),
        UsesPathStyle = parsed.GetValue(_pathStyle) is { } style ? style == "on" : null,
        CredentialsFile = parsed.GetValue(_credentials),
        UsesMetadataService = parsed.GetValue(_metadata),
    });
}
