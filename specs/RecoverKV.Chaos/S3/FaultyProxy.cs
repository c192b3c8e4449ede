using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RecoverKV.Testing;

namespace RecoverKV.Chaos.S3;

internal enum Fault
{
    None,
    Delay,
    CutRequest,
    CutResponse,
    Unavailable,
    Full,
    Refuse,
    Hang,

    /// <summary>The second half of the body comes late.</summary>
    Split,

    /// <summary>The second half of the body comes when the fault is lifted.</summary>
    Stall,

    /// <summary>An upload is acknowledged and not stored.</summary>
    Forget,

    /// <summary>A web server answers with its page.</summary>
    WebPage,

    /// <summary>A web server answers with its page for 404.</summary>
    NoPage,
}

/// <summary>An HTTP proxy in front of an S3 server on loopback. It also plays STS.</summary>
internal sealed class FaultyProxy : IAsyncDisposable
{
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false });
    private readonly WebApplication _app;
    private readonly int _target;
    private int _requests, _uploads, _laterPages;

    private FaultyProxy(int target, IPEndPoint address, X509Certificate2? certificate)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = null;
            kestrel.Listen(address, listener => _ = certificate is null ? listener : listener.UseHttps(certificate));
        });
        (_target, _app, Url) = (target, builder.Build(), $"{(certificate is null ? "http" : "https")}://{address}");
        _app.Run(HandleAsync);
    }

    public string Url { get; }

    /// <summary>Chooses the fault of a request by its number.</summary>
    public Func<int, Fault> Faults { get; set; } = _ => Fault.None;

    public int Requests => _requests;

    /// <summary>How many uploads have succeeded.</summary>
    public int Uploads => _uploads;

    /// <summary>How many requests have continued a listing.</summary>
    public int LaterPages => _laterPages;

    /// <summary>The token of the last AssumeRoleWithWebIdentity.</summary>
    public string? WebToken { get; private set; }

    /// <summary>A bad network: of 40 requests, one each is delayed, cut, cut in its response and failed. All other
    /// responses are split.</summary>
    public static Fault Unreliable(int number) => number % 10 == 5 ? (Fault)(1 + number / 10 % 4) : Fault.Split;

    public static async Task<FaultyProxy> StartAsync(
        S3Server server, IPEndPoint? address = null, X509Certificate2? certificate = null)
    {
        var proxy = new FaultyProxy(
            await server.Port, address ?? new IPEndPoint(IPAddress.Loopback, Ports.Next()), certificate);
        await proxy._app.StartAsync();
        return proxy;
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _client.Dispose();
    }

    private async Task HandleAsync(HttpContext http)
    {
        var fault = Faults(Interlocked.Increment(ref _requests));
        if (fault == Fault.Hang) await HoldAsync(http, fault);
        if (fault == Fault.Delay) await Task.Delay(100);
        if (fault is Fault.CutRequest or Fault.Hang) http.Abort();
        else if (fault == Fault.Unavailable) await FailAsync(503, "SlowDown");
        else if (fault == Fault.Refuse) await FailAsync(403, "AccessDenied");
        else if (fault == Fault.Full && http.Request.Method == "PUT") await FailAsync(507, "StorageFull");
        else if (fault == Fault.Forget && http.Request.Method == "PUT") await http.Request.Body.CopyToAsync(Stream.Null);
        else if (fault is Fault.WebPage or Fault.NoPage) await ShowPageAsync(fault == Fault.WebPage ? 200 : 404);
        else if (http.Request.Method == "POST") await AssumeRoleAsync(http);
        else await ForwardAsync(http, fault);

        Task ShowPageAsync(int status)
        {
            (http.Response.StatusCode, http.Response.ContentType) = (status, "text/html");
            return http.Response.WriteAsync("<html><body>It works</body></html>");
        }

        Task FailAsync(int status, string code)
        {
            http.Response.StatusCode = status;
            return http.Response.WriteAsync(
                $"<Error><Code>{code}</Code><Message>not for {S3Server.AccessKey}</Message></Error>");
        }
    }

    private async Task HoldAsync(HttpContext http, Fault fault)
    {
        while (Faults(0) == fault) await Task.Delay(50, http.RequestAborted);
    }

    private async Task AssumeRoleAsync(HttpContext http)
    {
        WebToken = (await http.Request.ReadFormAsync())["WebIdentityToken"];
        await http.Response.WriteAsync($"""
            <AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
            <AccessKeyId>{S3Server.AccessKey}</AccessKeyId><SecretAccessKey>{S3Server.SecretKey}</SecretAccessKey>
            </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
            """);
    }

    private async Task ForwardAsync(HttpContext http, Fault fault)
    {
        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body);
        using var request = new HttpRequestMessage(
            new HttpMethod(http.Request.Method),
            $"http://127.0.0.1:{_target}{http.Features.Get<IHttpRequestFeature>()!.RawTarget}");
        request.Content = new ByteArrayContent(body.ToArray());
        foreach (var (name, value) in http.Request.Headers)
        {
            if (!request.Headers.TryAddWithoutValidation(name, value.ToString()))
                request.Content.Headers.TryAddWithoutValidation(name, value.ToString());
        }

        using var response = await _client.SendAsync(request);
        var content = await response.Content.ReadAsByteArrayAsync();
        (http.Response.StatusCode, http.Response.Headers.ETag) = ((int)response.StatusCode, response.Headers.ETag?.Tag);
        if (http.Request.Query.ContainsKey("continuation-token")) Interlocked.Increment(ref _laterPages);
        if (content.Length > 0)
        {
            http.Response.ContentLength = content.Length;
            await http.Response.Body.WriteAsync(content.AsMemory(..(content.Length / 2)));
            if (fault is Fault.Split or Fault.CutResponse) await Task.Delay(20);
            if (fault == Fault.Stall) await HoldAsync(http, fault);
            if (fault != Fault.CutResponse) await http.Response.Body.WriteAsync(content.AsMemory(content.Length / 2));
        }

        if (fault == Fault.CutResponse) http.Abort();
        else if (http.Request.Method == "PUT" && response.IsSuccessStatusCode) Interlocked.Increment(ref _uploads);
    }
}
