using System.Net;
using Amazon.Runtime;

namespace RecoverKV.Server.Archive.Stores;

/// <summary>
/// The HTTP client of the AWS SDK. The SDK parses XML with blocking reads, so a slow store would occupy the pool threads
/// on which the replicas run. It also takes any web page for an empty listing. This client therefore receives each such
/// body completely, and checks it, before the SDK sees the response. Thread-safe.
/// </summary>
internal sealed class AwsHttp : HttpClientFactory
{
    /// <summary>How the error for a server that is not S3 starts.</summary>
    public const string NotS3 = "the endpoint is not an S3 API";

    // A page has at most 1,000 keys of 1,024 bytes.
    private const int MaxXmlBytes = 16 * 1024 * 1024;

    private static readonly HttpClient Shared = new(new Handler()) { Timeout = Timeout.InfiniteTimeSpan };

    /// <inheritdoc/>
    public override HttpClient CreateHttpClient(IClientConfig clientConfig) => Shared;

    /// <inheritdoc/>
    public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => false;

    /// <inheritdoc/>
    public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;

    /// <summary>Whether repeating the request would get the same status.</summary>
    public static bool IsRefusal(HttpStatusCode status) =>
        status is >= HttpStatusCode.MultipleChoices and < HttpStatusCode.InternalServerError
            and not (HttpStatusCode.RequestTimeout or HttpStatusCode.TooManyRequests);

    // Connections are renewed, so that they follow changes in DNS.
    private sealed class Handler() : DelegatingHandler(
        new SocketsHttpHandler { AllowAutoRedirect = false, PooledConnectionLifetime = TimeSpan.FromMinutes(5) })
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var response = await base.SendAsync(request, cancellationToken);
            var isListing = request.RequestUri!.Query.Contains("list-type=", StringComparison.Ordinal);
            // S3Store reads an object itself, with a time limit that follows its size.
            if (response.IsSuccessStatusCode && request.Method == HttpMethod.Get && !isListing) return response;
            try
            {
                await response.Content.LoadIntoBufferAsync(MaxXmlBytes, cancellationToken);
                var body = await response.Content.ReadAsByteArrayAsync(cancellationToken);
                return IsPlausible(response, body, isListing) ? response : throw new InvalidDataException(
                    $"{NotS3}, or a proxy responds in its place: "
                    + $"{request.RequestUri.GetLeftPart(UriPartial.Authority)} answered a "
                    + $"{(isListing ? "listing" : request.Method)} with {(int)response.StatusCode} "
                    + $"{response.StatusCode} and {response.Content.Headers.ContentType?.MediaType ?? "no S3 document"}");
            }
            catch
            {
                response.Dispose();
                throw;
            }
        }

        // A load balancer in front of S3 has its own pages for temporary failures.
        private static bool IsPlausible(HttpResponseMessage response, ReadOnlySpan<byte> body, bool isListing) =>
            response.IsSuccessStatusCode
                ? !isListing || body.IndexOf("<ListBucketResult"u8) >= 0 || body.IndexOf("<IsTruncated"u8) >= 0
                : !IsRefusal(response.StatusCode) || body.IndexOf("<Error"u8) >= 0
                    || response.Headers.Contains("x-amz-request-id");
    }
}
