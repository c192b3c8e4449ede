namespace RecoverKV.Actors.Configuration;

/// <summary>Where a node pushes its metrics: <c>recoverkv.otlp</c> in hocon/reference.conf.</summary>
/// <param name="Endpoint">The URL to send them to; null if they are not pushed.</param>
/// <param name="UsesGrpc">Whether the protocol is gRPC, and not HTTP with protobuf.</param>
/// <param name="Interval">The time between two exports.</param>
internal sealed record OtlpSettings(Uri? Endpoint, bool UsesGrpc, TimeSpan Interval)
{
    private static readonly Dictionary<string, bool> Protocols = new() { ["grpc"] = true, ["http"] = false };

    /// <exception cref="InvalidSettingsException">One of the settings is invalid.</exception>
    internal static OtlpSettings Read(SettingsReader read)
    {
        var usesGrpc = read.Choice("otlp.protocol", Protocols);
        return new OtlpSettings(
            read.Try(() => ReadEndpoint(read, usesGrpc), null), usesGrpc, read.Duration("otlp.interval"));
    }

    private static Uri? ReadEndpoint(SettingsReader read, bool usesGrpc)
    {
        var text = read.Text("otlp.endpoint");
        if (text.Length == 0) return null;
        if (!Uri.TryCreate(text, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https"))
            throw InvalidSettingsException.Expected(
                "recoverkv.otlp.endpoint", SettingsReader.Quote(text), "a URL like \"http://collector:4317\"");
        return usesGrpc || url.AbsolutePath != "/" ? url : new Uri(url, "v1/metrics");
    }
}
