using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>The sample of docs/use/dotnet.md and three nodes, each a process of its own.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class WebAppSpec
{
    [Fact]
    public async Task The_sample_serves_every_request_while_the_sequencer_is_killed()
    {
        using var folder = new TemporaryFolder();
        await using var up = await RunningUp.StartWithSettingsAsync(folder.File("data"));
        await using var client = await RecoverKvClient.ConnectAsync(up.Contact);
        await client.PutAsync("config/shop/Shop/Greeting", "before");
        await using var app = await WebApp.StartAsync(up.Contact);
        var (http, tea) = (app.Http, new Product("Tea", 3.5m));

        await Poll.UntilAsync(async () => await http.GetStringAsync("/") == "before");
        Assert.Equal(HttpStatusCode.NoContent, (await http.PutAsJsonAsync("/products/tea", tea)).StatusCode);
        Assert.Equal(tea, await http.GetFromJsonAsync<Product>("/products/tea"));
        await Poll.UntilAsync(
            async () => (await client.GetAsync("cache/product/tea")).Exists);

        using var enough = new CancellationTokenSource();
        var orders = new ConcurrentQueue<long>();
        var customers = Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            while (!enough.IsCancellationRequested)
            {
                using var response = await http.PostAsync("/orders", null);
                orders.Enqueue(await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<long>());
            }
        }));
        await Poll.UntilAsync(() => orders.Count > 20 || customers.IsCompleted);
        var sequencer = (await client.LedStatusAsync(up.Timeout)).Nodes.First(node => node.IsSequencer);
        using (var process = Process.GetProcessById(sequencer.ProcessId)) process.Kill();
        await client.PutAsync("config/shop/Shop/Greeting", "after");
        var before = orders.Count;
        await Poll.UntilAsync(() => orders.Count > before + 20 || customers.IsCompleted);
        await enough.CancelAsync();
        await customers;

        Assert.Equal(Enumerable.Range(1, orders.Count).Select(i => (long)i), orders.Order());
        await Poll.UntilAsync(async () => await http.GetStringAsync("/") == "after");
        Assert.Equal("Healthy", await http.GetStringAsync("/health"));
        await app.LoggedAsync($"Client default has no connection to {sequencer.Node} at");
        await app.LoggedAsync("Client default follows the new sequencer");
        await app.LoggedAsync($"Client default reconnected to {sequencer.Node} at");

        // A second instance finds the product in the distributed cache, although its source is gone.
        await client.DeleteAsync("products/tea");
        await using var second = await WebApp.StartAsync(up.Contact);
        Assert.Equal(tea, await second.Http.GetFromJsonAsync<Product>("/products/tea"));
        await http.PutAsJsonAsync("/products/green", tea);
        Assert.Equal([tea], (await http.GetFromJsonAsync<Product[]>("/products"))!);
        Assert.Equal(1, await http.DeleteFromJsonAsync<int>("/products"));
    }

    private sealed record Product(string Name, decimal Price);

    private sealed class WebApp(Process process) : IAsyncDisposable
    {
        private const string Listening = "Now listening on: ";

        private readonly ConcurrentQueue<string> _output = new();

        public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

        public static async Task<WebApp> StartAsync(string endpoints)
        {
            // The sample is built with this project, and in the same configuration.
            var bin = Path.GetRelativePath(
                Path.Combine(Repository.Root, "specs", "RecoverKV.MultiNode.Specs"), AppContext.BaseDirectory);
            var start = new ProcessStartInfo(
                "dotnet", ["WebApp.dll", "--urls=http://127.0.0.1:0", $"--RecoverKV:Endpoints={endpoints}"])
            {
                WorkingDirectory = Path.Combine(Repository.Root, "docs", "samples", "WebApp", bin),
                RedirectStandardOutput = true,
            };
            start.Environment.Remove("OTEL_EXPORTER_OTLP_ENDPOINT");
            var process = Process.Start(start)!;
            var app = new WebApp(process);
            process.OutputDataReceived += (_, line) => app._output.Enqueue(line.Data ?? "");
            process.BeginOutputReadLine();
            try
            {
                app.Http.BaseAddress = new Uri((await app.LoggedAsync(Listening)).Split(Listening)[1]);
                return app;
            }
            catch
            {
                await app.DisposeAsync();
                throw;
            }
        }

        /// <summary>Waits for a line of the log that contains the text.</summary>
        public async Task<string> LoggedAsync(string text)
        {
            await Poll.TryUntilAsync(() => process.HasExited || _output.Any(line => line.Contains(text)));
            if (_output.FirstOrDefault(line => line.Contains(text)) is { } found) return found;
            throw new Xunit.Sdk.XunitException($"The sample did not log \"{text}\":\n{string.Join('\n', _output)}");
        }

        public async ValueTask DisposeAsync()
        {
            Http.Dispose();
            process.Kill();
            await process.WaitForExitAsync();
            process.Dispose();
        }
    }
}
