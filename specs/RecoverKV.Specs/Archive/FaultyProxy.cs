using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace RecoverKV.Specs.Archive;

public enum Fault
{
    None,
    Delay,
    CutRequest,
    CutResponse,
    Unavailable,
    Full,
    Refuse,
    Hang,
}

/// <summary>An HTTP proxy in front of an S3 server on loopback. It also plays STS.</summary>
internal sealed class FaultyProxy : IAsyncDisposable
{
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false });
    private readonly WebApplication _app;
    private readonly int _target;
    private int _requests;

    private FaultyProxy(int target)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls(Url);
        (_target, _app) = (target, builder.Build());
        _app.Run(HandleAsync);
    }

    public string Url { get; } = $"http://127.0.0.1:{Ports.Next()}";

    /// <summary>Chooses the fault of a request by its number.</summary>
    public Func<int, Fault> Faults { get; set; } = _ => Fault.None;

    public int Requests => _requests;

    /// <summary>The token of the last AssumeRoleWithWebIdentity.</summary>
    public string? WebToken { get; private set; }

    public static async Task<FaultyProxy> StartAsync(S3Server server)
    {
        var proxy = new FaultyProxy(await server.Port);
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
        while (fault == Fault.Hang && Faults(0) == Fault.Hang) await Task.Delay(50, http.RequestAborted);
        if (fault == Fault.Delay) await Task.Delay(100);
        if (fault is Fault.CutRequest or Fault.Hang) http.Abort();
        else if (fault == Fault.Unavailable) await FailAsync(503, "SlowDown");
        else if (fault == Fault.Refuse) await FailAsync(403, "AccessDenied");
        else if (fault == Fault.Full && http.Request.Method == "PUT") await FailAsync(507, "StorageFull");
        else if (http.Request.Method == "POST") await AssumeRoleAsync(http);
        else await ForwardAsync(http, fault == Fault.CutResponse);

        Task FailAsync(int status, string code)
        {
            http.Response.StatusCode = status;
            return http.Response.WriteAsync(
                $"<Error><Code>{code}</Code><Message>not for {S3Server.AccessKey}</Message></Error>");
        }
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

    private async Task ForwardAsync(HttpContext http, bool cuts)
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
        if (content.Length > 0)
        {
            http.Response.ContentLength = content.Length;
            await http.Response.Body.WriteAsync(content.AsMemory(0, cuts ? content.Length / 2 : content.Length));
        }

        if (cuts) http.Abort();
    }
}
