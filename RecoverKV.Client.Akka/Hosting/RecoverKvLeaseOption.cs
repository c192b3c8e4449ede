using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Akka.Actor.Setup;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using RecoverKV.Client.Akka.Coordination;

namespace RecoverKV.Client.Akka.Hosting;

/// <summary>
/// The settings of the <see cref="RecoverKvLease"/>. Pass them to
/// <see cref="RecoverKvHostingExtensions.WithRecoverKvLease"/>, and as the <c>LeaseImplementation</c> of a singleton, a
/// shard region or the split-brain resolver. A property that is null leaves the HOCON setting as it is.
/// </summary>
public sealed class RecoverKvLeaseOption : LeaseOptionBase
{
    // An actor system keeps one setup of each type, so all options of a builder share it.
    private static readonly ConditionalWeakTable<AkkaConfigurationBuilder, LeaseSecrets> s_secrets = [];

    /// <summary>The client ports of one or more nodes, each as <c>host:port</c>.</summary>
    public IReadOnlyList<string>? Endpoints { get; set; }

    /// <summary>A connection string, in place of <see cref="Endpoints"/>.</summary>
    public string? ConnectionString { get; set; }

    /// <summary>The key space of the leases. The default is <c>default</c>.</summary>
    public string? Space { get; set; }

    /// <summary>The key of a lease is this prefix followed by its name. The default is <c>akka/leases/</c>.</summary>
    public string? KeyPrefix { get; set; }

    /// <summary>The TLS settings. By default, connections are not encrypted.</summary>
    public TlsOptions? Tls { get; set; }

    /// <summary>The user to log in as. By default, the common name of the client's certificate is the user.</summary>
    public string? User { get; set; }

    /// <summary>The password of <see cref="User"/>.</summary>
    public string? Password { get; set; }

    /// <summary>Whether the password may be sent to other machines without TLS. The default is false.</summary>
    public bool? AllowPasswordWithoutTls { get; set; }

    /// <summary>How long the lease outlives a holder that no longer renews it. The default is 120 seconds.</summary>
    public TimeSpan? HeartbeatTimeout { get; set; }

    /// <summary>
    /// How often the holder renews the lease. It must be less than half of <see cref="HeartbeatTimeout"/>. The default
    /// is 12 seconds.
    /// </summary>
    public TimeSpan? HeartbeatInterval { get; set; }

    /// <summary>The time within which acquiring or releasing the lease completes. The default is 5 seconds.</summary>
    public TimeSpan? LeaseOperationTimeout { get; set; }

    /// <summary>
    /// Whether other owners wait for a released lease to expire. The default is false. In both cases, the lease of a
    /// singleton or a shard is held until its actors have stopped.
    /// </summary>
    public bool? ExpireOnRelease { get; set; }

    /// <inheritdoc/>
    public override string ConfigPath => RecoverKvLease.ConfigPath;

    /// <inheritdoc/>
    public override Type Class => typeof(RecoverKvLease);

    /// <inheritdoc/>
    public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var secrets = s_secrets.GetValue(builder, _ => new());
        builder.AddSetup(secrets);
        var hocon = new StringBuilder();
        Set("endpoints", Endpoints is null ? null : $"[{string.Join(", ", Endpoints.Select(Quote))}]");
        Set("connection-string", Quote(secrets.Hide(ConnectionString)));
        Set("space", Quote(Space));
        Set("key-prefix", Quote(KeyPrefix));
        Set("tls.authority", Quote(Tls?.Authority));
        Set("tls.certificate", Quote(Tls?.Certificate));
        Set("tls.key", Quote(Tls?.Key));
        Set("user", Quote(User));
        Set("password", Quote(secrets.Hide(Password)));
        Set("allow-password-without-tls", Flag(AllowPasswordWithoutTls));
        Set("heartbeat-timeout", Duration(HeartbeatTimeout));
        Set("heartbeat-interval", Duration(HeartbeatInterval));
        Set("lease-operation-timeout", Duration(LeaseOperationTimeout));
        Set("expire-on-release", Flag(ExpireOnRelease));
        if (hocon.Length > 0) builder.AddHocon(hocon.ToString(), HoconAddMode.Prepend);
        builder.AddHocon(RecoverKvLease.DefaultConfig, HoconAddMode.Append);

        void Set(string name, string? value)
        {
            if (value is not null) hocon.AppendLine(CultureInfo.InvariantCulture, $"{ConfigPath}.{name} = {value}");
        }
    }

    // The escapes of a HOCON string are those of JSON.
    private static string? Quote(string? text) => text is null ? null : $"\"{JsonEncodedText.Encode(text)}\"";

    private static string? Flag(bool? flag) => flag is { } value ? value ? "on" : "off" : null;

    private static string? Duration(TimeSpan? time) =>
        time is { } value ? string.Create(CultureInfo.InvariantCulture, $"{(long)value.TotalMilliseconds}ms") : null;
}
