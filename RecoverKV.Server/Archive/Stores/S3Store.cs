using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Stores;

/// <summary>An archive in S3. It uses only what all compatible stores have: no conditional writes, multipart uploads,
/// chunked encoding, newer checksums or bulk deletions.</summary>
internal sealed class S3Store : IObjectStore
{
    private const int Attempts = 5, ProofBytes = 16;

    // A request may take the timeout, plus the time that its body needs at this rate.
    private const double SlowestBytesPerSecond = 50_000;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10), FirstPause = TimeSpan.FromMilliseconds(50);

    private readonly ArchiveLocation _location;
    private readonly string _prefix;
    private readonly S3Credentials _credentials;
    private readonly AmazonS3Client _client;

    public S3Store(ArchiveLocation location, Func<string, string?> environment)
    {
        SdkProfiles.Prepare();
        (_location, _prefix) = (location, location.Path.Length == 0 ? "" : $"{location.Path}/");
        _credentials = new S3Credentials(location.S3, environment);
        var config = new AmazonS3Config
        {
            ForcePathStyle = location.S3.UsesPathStyle ?? location.S3.Endpoint is not null,
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        _client = new AmazonS3Client(_credentials, _credentials.Configure(config, location.S3.Endpoint));
    }

    /// <inheritdoc/>
    [SuppressMessage("Security", "CA5351", Justification = "Content-MD5 is S3's check for transmission errors.")]
    public Task PutAsync(string path, ArraySegment<byte> content, CancellationToken cancellation) =>
        CallAsync("write to", async limit =>
        {
            limit.CancelAfter(TimeFor(content.Count));
            var request = new PutObjectRequest
            {
                BucketName = _location.Bucket,
                Key = _prefix + path,
                InputStream = new MemoryStream(content.Array!, content.Offset, content.Count, writable: false),
                ContentType = "application/octet-stream",
                MD5Digest = Convert.ToBase64String(MD5.HashData(content)),
                UseChunkEncoding = false,
            };
            await _client.PutObjectAsync(request, limit.Token);
            // Any server can answer 200. The end of an object is its tag, which only a store that has it can return.
            var from = Math.Max(content.Count - ProofBytes, 0);
            var end = await ReadAsync(path, new ByteRange(from, content.Count - 1), limit);
            return end.AsSpan().EndsWith(content.AsSpan(from))
                ? true
                : throw new InvalidDataException($"the endpoint accepted {path}, but has not stored it");
        }, cancellation);

    /// <inheritdoc/>
    public Task<byte[]?> GetAsync(string path, CancellationToken cancellation) =>
        CallAsync("read", limit => ReadAsync(path, null, limit), cancellation);

    /// <inheritdoc/>
    public Task DeleteAsync(string path, CancellationToken cancellation) => CallAsync("delete from", async limit =>
    {
        try
        {
            return await _client.DeleteObjectAsync(_location.Bucket, _prefix + path, limit.Token);
        }
        catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey")
        {
            return null;
        }
    }, cancellation);

    /// <inheritdoc/>
    public async IAsyncEnumerable<StoredObject> ListAsync(
        string directory, string after, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var prefix = _prefix + directory;
        var request = new ListObjectsV2Request { BucketName = _location.Bucket, Prefix = prefix, Delimiter = "/" };
        if (after.Length > 0) request.StartAfter = prefix + after;
        while (true)
        {
            var page = await CallAsync("list", limit => _client.ListObjectsV2Async(request, limit.Token), cancellation);
            foreach (var child in page.CommonPrefixes ?? []) yield return new StoredObject(child[prefix.Length..]);
            foreach (var item in page.S3Objects ?? [])
            {
                if (item.Key[prefix.Length..] is var name && string.CompareOrdinal(name, after) > 0)
                    yield return new StoredObject(
                        name, item.Size ?? 0, item.LastModified?.ToUniversalTime() ?? default);
            }

            if (page.IsTruncated != true) break;
            request.ContinuationToken = page.NextContinuationToken
                ?? throw new ArchiveException($"cannot list {_location}: the store does not support ListObjectsV2");
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    private static TimeSpan TimeFor(long bytes) => Timeout + TimeSpan.FromSeconds(bytes / SlowestBytesPerSecond);

    private static string CauseOf(Exception e) => e switch
    {
        AmazonServiceException { ErrorCode: { Length: > 0 } code } => $"{code}: {e.Message}",
        HttpRequestException { HttpRequestError: HttpRequestError.InvalidResponse } =>
            $"{AwsHttp.NotS3}: its response is not HTTP",
        _ => e.GetBaseException().Message,
    };

    private async Task<byte[]?> ReadAsync(string path, ByteRange? range, CancellationTokenSource limit)
    {
        try
        {
            using var response = await _client.GetObjectAsync(
                new GetObjectRequest { BucketName = _location.Bucket, Key = _prefix + path, ByteRange = range },
                limit.Token);
            var length = response.ContentLength;
            if (length > ObjectSeal.MaxBytes)
                throw new BadObjectException(path, $"has been altered: it has {length} bytes");
            limit.CancelAfter(TimeFor(length));
            using var content = new MemoryStream((int)Math.Max(length, 0));
            await response.ResponseStream.CopyToAsync(content, limit.Token);
            return content.Length == content.Capacity ? content.GetBuffer() : content.ToArray();
        }
        catch (AmazonS3Exception e) when (e.ErrorCode is "NoSuchKey" or "InvalidRange")
        {
            return null;
        }
    }

    // The SDK neither times nor retries a response whose body is cut, and throws many kinds of exceptions.
    private async Task<T> CallAsync<T>(
        string verb, Func<CancellationTokenSource, Task<T>> call, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            limit.CancelAfter(Timeout);
            try
            {
                await _credentials.RefreshAsync(limit.Token);
                return await call(limit).WaitAsync(limit.Token);
            }
            catch (Exception e) when (e is not ArchiveException)
            {
                cancellation.ThrowIfCancellationRequested();
                var cause =
                    limit.IsCancellationRequested && e is not TimeoutException ? "the request timed out" : CauseOf(e);
                if (attempt == Attempts || e is AmazonServiceException answer && AwsHttp.IsRefusal(answer.StatusCode))
                    throw new ArchiveException($"cannot {verb} {_location}: {_credentials.Redact(cause)}");
            }

            await Task.Delay(FirstPause * (1 << attempt), cancellation);
        }
    }
}
