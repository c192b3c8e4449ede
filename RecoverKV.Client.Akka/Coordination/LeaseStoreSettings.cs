using Akka.Configuration;
using Akka.Coordination;
using RecoverKV.Client.Connection;

namespace RecoverKV.Client.Akka.Coordination;

/// <summary>The validated settings that <see cref="RecoverKvLease"/> adds to those of Akka.Coordination.</summary>
internal sealed record LeaseStoreSettings(
    IReadOnlyList<string> Endpoints, RecoverKvClientOptions Options, string Key, bool ExpireOnRelease)
{
    /// <exception cref="ConfigurationException">A setting is missing or invalid.</exception>
    internal static LeaseStoreSettings Read(LeaseSettings settings, LeaseSecrets secrets)
    {
        var config = settings.LeaseConfig.WithFallback(
            RecoverKvLease.DefaultConfig.GetConfig(RecoverKvLease.ConfigPath));
        var timeouts = settings.TimeoutSettings;
        CheckDuration("heartbeat-timeout", timeouts.HeartbeatTimeout);
        CheckDuration("heartbeat-interval", timeouts.HeartbeatInterval);
        CheckDuration("lease-operation-timeout", timeouts.OperationTimeout);

        // The client gives up just before the operation does, because its error names the cause.
        var deadline = timeouts.OperationTimeout * 0.9;
        var tls = TlsOf(config);
        var options = new RecoverKvClientOptions { Deadline = deadline, ConnectTimeout = deadline, Tls = tls };
        Check("tls", options.Validate);
        if (config.GetString("space") is not SpaceName.Default and var space)
            options = options with { Space = space ?? "" };
        Check("space", options.Validate);
        options = options with
        {
            User = TextOf(config, "user"),
            Password = secrets.Reveal(TextOf(config, "password")),
            AllowPasswordWithoutTls = FlagOf(config, "allow-password-without-tls"),
            DefersLoginFailure = true,
        };
        var endpoints = config.GetValue("endpoints").IsArray() ? config.GetStringList("endpoints") : [];
        var text = secrets.Reveal(TextOf(config, "connection-string"));
        if (text is not null)
        {
            if (endpoints.Count > 0) throw Invalid("endpoints", "expected none, as connection-string is set.");
            Check("connection-string", () => (endpoints, options) = ConnectionStrings.Parse(text, options));
        }

        if (endpoints.Count == 0)
            throw Invalid("endpoints", "expected a list of one or more nodes, such as [\"127.0.0.1:4051\"].");
        Check("endpoints", () => ContactPoint.ParseAll(endpoints));
        Check(
            text is null ? "password" : "connection-string", () => options.Validate(ContactPoint.ParseAll(endpoints)));
        return new(
            [.. endpoints], options, config.GetString("key-prefix") + settings.LeaseName,
            FlagOf(config, "expire-on-release"));
    }

    private static string? TextOf(Config config, string setting) =>
        config.GetString(setting) is { Length: > 0 } text ? text : null;

    private static bool FlagOf(Config config, string setting) => config.GetString(setting) switch
    {
        "on" or "true" or "yes" => true,
        "off" or "false" or "no" => false,
        var other => throw Invalid(setting, $"expected on or off, got \"{other}\"."),
    };

    private static TlsOptions? TlsOf(Config config)
    {
        var (authority, certificate, key) = (PathOf("authority"), PathOf("certificate"), PathOf("key"));
        if (authority is not null) return new() { Authority = authority, Certificate = certificate, Key = key };
        return certificate is null && key is null
            ? null
            : throw Invalid("tls.authority", "expected the path of the CA's file, as a client certificate is set.");

        string? PathOf(string name) => TextOf(config, $"tls.{name}");
    }

    private static void CheckDuration(string setting, TimeSpan value)
    {
        if (value < TimeSpan.FromMilliseconds(1) || value > TimeSpan.FromDays(1))
            throw Invalid(setting, $"expected a duration from 1 ms to 1 day, got {value}.");
    }

    private static void Check(string setting, Action check)
    {
        try
        {
            check();
        }
        catch (ArgumentException e)
        {
            throw Invalid(setting, e.Message);
        }
    }

    private static ConfigurationException Invalid(string setting, string problem) =>
        new($"Invalid setting \"{setting}\" of the RecoverKV lease: {problem}");
}
