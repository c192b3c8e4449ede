using Amazon;
using Amazon.Runtime;
using Amazon.SecurityToken;
using Amazon.SecurityToken.Model;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Stores;

/// <summary>
/// Finds the credentials for S3. It replaces the SDK's default chain, which ends at the cloud's metadata service. Files
/// are read for each request, so they can be rotated under a running node. Thread-safe.
/// </summary>
internal sealed class S3Credentials(S3Options options, Func<string, string?> environment) : AWSCredentials
{
    // A session lasts for an hour. It is timed by the monotonic clock, because the wall clock may be wrong.
    private const long SessionMilliseconds = 30 * 60 * 1000;

    private volatile ImmutableCredentials? _current;
    private volatile string? _webToken;
    private volatile Task<ImmutableCredentials>? _reading;
    private long _renewAt;
    private AWSCredentials? _metadata;

    /// <summary>Configures a client so that the SDK does not ask the metadata service for a region or a mode.</summary>
    public T Configure<T>(T config, Uri? endpoint) where T : ClientConfig
    {
        var region = options.Region ?? Variable("AWS_REGION") ?? Variable("AWS_DEFAULT_REGION") ?? "us-east-1";
        config.DefaultConfigurationMode = DefaultConfigurationMode.Standard;
        config.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        if (endpoint is not null) (config.ServiceURL, config.AuthenticationRegion) = (endpoint.ToString(), region);
        // One retry lets the SDK correct a wrong clock. S3Store has the others.
        config.MaxErrorRetry = 1;
        config.HttpClientFactory = new AwsHttp();
        return config;
    }

    /// <summary>Call it before each request.</summary>
    /// <exception cref="ArchiveException">There are no credentials.</exception>
    public async Task RefreshAsync(CancellationToken cancellation)
    {
        if (options.CredentialsFile is { } file) await ReadFileAsync(file, cancellation);
        else if (Variable("AWS_ACCESS_KEY_ID") is { } id)
            _current = Checked("the environment", id, Required("AWS_SECRET_ACCESS_KEY"), Variable("AWS_SESSION_TOKEN"));
        else if (Variable("AWS_WEB_IDENTITY_TOKEN_FILE") is { } token) await AssumeRoleAsync(token, cancellation);
        else if (Variable("AWS_SHARED_CREDENTIALS_FILE") is { } shared) await ReadFileAsync(shared, cancellation);
        else if (options.UsesMetadataService) _current = await Task.Run(FromMetadataAsync).WaitAsync(cancellation);
        else
            throw new ArchiveException(
                "there are no credentials for S3: name a credentials file, or set AWS_ACCESS_KEY_ID and "
                + "AWS_SECRET_ACCESS_KEY, or AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN");
    }

    /// <inheritdoc/>
    public override ImmutableCredentials GetCredentials() => _current!;

    /// <summary>Removes the credentials from a server's message.</summary>
    public string Redact(string text) => new[] { _current?.Token, _current?.SecretKey, _current?.AccessKey, _webToken }
        .Where(secret => !string.IsNullOrEmpty(secret))
        .Aggregate(text, (rest, secret) => rest.Replace(secret!, "[redacted]", StringComparison.Ordinal));

    private string? Variable(string name) => environment(name)?.Trim() is { Length: > 0 } value ? value : null;

    private string Required(string name) =>
        Variable(name) ?? throw new ArchiveException($"the environment variable {name} is not set");

    private static ImmutableCredentials Checked(string origin, string id, string secret, string? token) =>
        $"{id}{secret}{token}".All(c => c is >= ' ' and <= '~')
            ? new ImmutableCredentials(id, secret, token)
            : throw new ArchiveException($"the credentials in {origin} have a character that is not printable ASCII");

    /// <summary>Reads the selected profile of a credentials file.</summary>
    public ImmutableCredentials FromFile(string path)
    {
        var profile = new CredentialsProfile(
            HomePath.Expand(path).Path, Variable("AWS_PROFILE") ?? Variable("AWS_DEFAULT_PROFILE") ?? "default");
        return Checked(
            path, profile.Get("aws_access_key_id"), profile.Get("aws_secret_access_key"),
            profile.Find("aws_session_token") ?? profile.Find("aws_security_token"));
    }

    // A pipe blocks until it is written, so the requests share one read, outside the thread pool.
    private async Task ReadFileAsync(string path, CancellationToken cancellation)
    {
        if (_reading is not { IsCompleted: false } reading)
            _reading = reading = OwnThread.Run(() => FromFile(path), CancellationToken.None);
        try
        {
            _current = await reading.WaitAsync(cancellation);
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"reading the credentials file {path} timed out");
        }
    }

    private async Task AssumeRoleAsync(string tokenFile, CancellationToken cancellation)
    {
        if (Environment.TickCount64 < Volatile.Read(ref _renewAt)) return;
        const string variable = "AWS_ENDPOINT_URL_STS";
        var endpoint = S3Options.ParseEndpoint(Variable(variable), variable) ?? options.Endpoint;
        using var sts = new AmazonSecurityTokenServiceClient(
            new AnonymousAWSCredentials(), Configure(new AmazonSecurityTokenServiceConfig(), endpoint));
        _webToken = string.Concat(SecretFile.Lines(tokenFile, "web identity token").Select(line => line.Text));
        var request = new AssumeRoleWithWebIdentityRequest
        {
            RoleArn = Required("AWS_ROLE_ARN"),
            RoleSessionName = Variable("AWS_ROLE_SESSION_NAME") ?? "recoverkv",
            WebIdentityToken = _webToken,
            DurationSeconds = 3600,
        };
        var session = (await sts.AssumeRoleWithWebIdentityAsync(request, cancellation)).Credentials;
        _current = new ImmutableCredentials(session.AccessKeyId, session.SecretAccessKey, session.SessionToken);
        Volatile.Write(ref _renewAt, Environment.TickCount64 + SessionMilliseconds);
    }

    private Task<ImmutableCredentials> FromMetadataAsync()
    {
        var uri = Variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") ?? Variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
        _metadata ??= uri is null ? new InstanceProfileAWSCredentials() : new GenericContainerCredentials();
        return _metadata.GetCredentialsAsync();
    }
}
