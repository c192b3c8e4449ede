using System.Text.Json;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Differential.Etcd;

/// <summary>A watch of etcd: a response without an end, a line for each message.</summary>
internal sealed class EtcdEvents : IEvents
{
    // Far more than it takes to tell of a change that was made: who waits that long has lost it.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly HttpResponseMessage _response;
    private readonly StreamReader _lines;
    private Refusal? _refusal;

    private EtcdEvents(HttpResponseMessage response, StreamReader lines) => (_response, _lines) = (response, lines);

    /// <summary>Waits until the watch is there.</summary>
    public static async Task<EtcdEvents> BeginAsync(HttpResponseMessage response)
    {
        var watch = new EtcdEvents(response, new StreamReader(await response.Content.ReadAsStreamAsync()));
        using var begun = await watch.NextAsync(CancellationToken.None);
        if (begun.RootElement.GetProperty("result").TryGetProperty("cancel_reason", out var reason))
            watch._refusal = EtcdAnswers.RefusalOf(reason.GetString()!);
        return watch;
    }

    public async Task<Told> TakeAsync(long revision)
    {
        var changes = new List<WatchChange>();
        if (_refusal is { } refusal) return new Told(changes, 0, refusal);
        using var timeout = new CancellationTokenSource(Timeout);
        try
        {
            while (changes.Count == 0 || changes[^1].Item.ModRevision < revision)
            {
                using var message = await NextAsync(timeout.Token);
                var result = message.RootElement.GetProperty("result");
                if (EtcdAnswers.Is(result, "canceled"))
                    return new Told(changes, EtcdAnswers.Number(result, "compact_revision"));
                changes.AddRange(EtcdAnswers.Items(result, "events").Select(EtcdAnswers.Change));
            }
        }
        catch (OperationCanceledException)
        {
            // What is missing shows when it is compared.
        }

        return new Told(changes);
    }

    private async Task<JsonDocument> NextAsync(CancellationToken cancellation)
    {
        string? line;
        do line = await _lines.ReadLineAsync(cancellation);
        while (line is "");
        return JsonDocument.Parse(line ?? throw new IOException("etcd has ended a watch without a word"));
    }

    public ValueTask DisposeAsync()
    {
        _lines.Dispose();
        _response.Dispose();
        return ValueTask.CompletedTask;
    }
}
