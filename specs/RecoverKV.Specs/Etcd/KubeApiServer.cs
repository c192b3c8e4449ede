using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;

namespace RecoverKV.Specs.Etcd;

/// <summary>A kube-apiserver process on loopback that stores its objects at the given etcd endpoints.</summary>
internal sealed class KubeApiServer : IDisposable
{
    private readonly ConcurrentQueue<string> _log = new();
    private readonly Process _process;
    private readonly HttpClient _http;

    public KubeApiServer(string folder, string endpoints, params string[] options)
    {
        string PathOf(string name) => Path.Combine(folder, name);
        using (var key = RSA.Create(2048)) File.WriteAllText(PathOf("accounts.key"), key.ExportRSAPrivateKeyPem());
        var token = Guid.NewGuid().ToString("N");
        File.WriteAllText(PathOf("tokens.csv"), $"{token},admin,1,system:masters\n");
        var port = Ports.Next();
        string[] arguments =
        [
            $"--etcd-servers={endpoints}", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
            $"--secure-port={port}", $"--cert-dir={PathOf("certs")}", $"--token-auth-file={PathOf("tokens.csv")}",
            $"--service-account-key-file={PathOf("accounts.key")}", "--service-account-issuer=recoverkv",
            $"--service-account-signing-key-file={PathOf("accounts.key")}", "--endpoint-reconciler-type=none",
            "--service-cluster-ip-range=10.0.0.0/24", .. options,
        ];
        _process = Process.Start(new ProcessStartInfo("kube-apiserver", arguments) { RedirectStandardError = true })!;
        _process.ErrorDataReceived += (_, line) => _log.Enqueue(line.Data ?? "");
        _process.BeginErrorReadLine();

        var handler = new HttpClientHandler
        {
            UseProxy = false,
            ServerCertificateCustomValidationCallback = (_, certificate, _, _) =>
            {
                using var own = X509Certificate2.CreateFromPem(File.ReadAllText(PathOf("certs/apiserver.crt")));
                return own.Equals(certificate);
            },
        };
        _http = new HttpClient(handler) { BaseAddress = new Uri($"https://127.0.0.1:{port}") };
        _http.DefaultRequestHeaders.Authorization = new("Bearer", token);
    }

    /// <summary>Sends a request, and returns the status and the body of the response.</summary>
    public async Task<(HttpStatusCode Code, string Body)> SendAsync(HttpMethod method, string path, object? body = null)
    {
        using var request = new HttpRequestMessage(method, path);
        if (body is not null) request.Content = JsonContent.Create(body);
        using var response = await _http.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>Sends a request that must succeed.</summary>
    public async Task<JsonNode> CallAsync(HttpMethod method, string path, object? body = null)
    {
        var (code, text) = await SendAsync(method, path, body);
        Assert.True((int)code < 300, $"{method} {path}: {code} {text}");
        return JsonNode.Parse(text)!;
    }

    /// <summary>Waits until a GET has this status.</summary>
    public async Task WaitForAsync(string path, HttpStatusCode expected)
    {
        var failure = await Record.ExceptionAsync(() => Poll.UntilAsync(
            async () => _process.HasExited || (await SendAsync(HttpMethod.Get, path)).Code == expected, done => done));
        if (failure is null && !_process.HasExited) return;
        Assert.Fail($"{path} did not become {expected}: {failure?.Message}\n{string.Join('\n', _log.TakeLast(20))}");
    }

    /// <summary>The objects of a watch's events. Like Kubernetes' own clients, it continues after the last event when
    /// the server ends the watch. It fails where they would have to list again.</summary>
    public async IAsyncEnumerable<JsonNode> WatchAsync(string path, string version)
    {
        while (true)
        {
            await using var stream = await _http.GetStreamAsync($"{path}?watch=1&resourceVersion={version}");
            using var reader = new StreamReader(stream);
            while (await reader.ReadLineAsync() is { } line)
            {
                var change = JsonNode.Parse(line)!;
                if ((string?)change["type"] == "ERROR")
                {
                    Assert.True((int)change["object"]!["code"]! != (int)HttpStatusCode.Gone, line);
                    break;
                }

                version = (string)change["object"]!["metadata"]!["resourceVersion"]!;
                yield return change["object"]!;
            }

            await Task.Delay(100);
        }
    }

    public void Dispose()
    {
        _http.Dispose();
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}
