using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Playwright;
using RecoverKV.Client;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Http.WebConsole;

/// <summary>Three node processes under <c>recoverkv up</c> with read-write consoles, and a headless Chromium. Nothing
/// is started if Chromium is not on the path.</summary>
public sealed class ConsoleBrowser : IAsyncLifetime
{
    private static readonly string? Chromium = (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Select(folder => Path.Combine(folder, "chromium")).FirstOrDefault(File.Exists);

    private readonly TemporaryFolder _folder = new();
    private RunningUp? _up;
    private IPlaywright? _playwright;
    private IBrowser? _browser;
    private int _firstPort;

    internal RecoverKvClient Client { get; private set; } = null!;

    /// <summary>The errors and warnings in the browser's console, and the uncaught exceptions.</summary>
    internal ConcurrentQueue<string> Errors { get; } = new();

    public async Task InitializeAsync()
    {
        if (Chromium is null || !OperatingSystem.IsLinux()) return;
        var package = typeof(ConsoleBrowser).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
            .Single(metadata => metadata.Key == "PlaywrightPackage").Value;
        Environment.SetEnvironmentVariable("PLAYWRIGHT_DRIVER_SEARCH_PATH", package);
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(
            new() { ExecutablePath = Chromium, Args = ["--disable-gpu", "--disable-quic"] });
        _up = await RunningUp.StartAsync(Path.Combine(_folder.Path, "data"), spare =>
        {
            _firstPort = spare;
            return ["--chaos", "--http-port", $"{_firstPort}", "--set", "recoverkv.http.console=read-write"];
        });
        Client = await RecoverKvClient.ConnectAsync(
            _up.Contact.Split(','), new RecoverKvClientOptions { Deadline = TimeSpan.FromSeconds(30) });
    }

    /// <summary>Connects another client, as a user.</summary>
    internal Task<RecoverKvClient> ConnectAsync(string user, string password) =>
        RecoverKvClient.ConnectAsync(_up!.Contact.Split(','), Client.Options with { User = user, Password = password });

    /// <summary>Keeps <c>up</c> from restarting nodes meanwhile. A native node can be back before the console has
    /// missed it.</summary>
    internal async Task WithoutRestartsAsync(Func<Task> action)
    {
        await StartedProgram.SignalAsync("STOP", _up!.Process.Id);
        try
        {
            await action();
        }
        finally
        {
            await StartedProgram.SignalAsync("CONT", _up.Process.Id);
        }
    }

    /// <summary>The address of the HTTP port of a node, such as <c>node1</c>.</summary>
    internal string UrlOf(string node) => $"http://127.0.0.1:{_firstPort + (node[^1] - '1')}/";

    /// <summary>Opens a page in a browser profile of its own. The path may be a whole HTTPS address.</summary>
    internal async Task<IPage> OpenAsync(string path, string node = "node1", BrowserNewPageOptions? options = null)
    {
        Assertions.SetDefaultExpectTimeout(30_000);
        var page = await _browser!.NewPageAsync(options);
        page.PageError += (_, error) => Errors.Enqueue(error);
        page.Console += (_, message) =>
        {
            if (message.Type is "error" or "warning") Errors.Enqueue(message.Text);
        };
        await page.GotoAsync(path.StartsWith("https:", StringComparison.Ordinal) ? path : UrlOf(node) + path);
        return page;
    }

    /// <summary>Closes all pages, and returns and forgets their errors.</summary>
    internal async Task<string[]> ClosePagesAsync()
    {
        foreach (var context in _browser!.Contexts) await context.CloseAsync();
        string[] errors = [.. Errors];
        Errors.Clear();
        return errors;
    }

    public async Task DisposeAsync()
    {
        if (_browser is not null) await _browser.DisposeAsync();
        _playwright?.Dispose();
        if (Client is not null) await Client.DisposeAsync();
        if (_up is not null) await _up.DisposeAsync();
        _folder.Dispose();
    }
}
