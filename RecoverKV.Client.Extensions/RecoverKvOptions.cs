using System.Globalization;
using Microsoft.Extensions.Configuration;
using RecoverKV.Client.Connection;

namespace RecoverKV.Client.Extensions;

/// <summary>How a client reaches its cluster. The options are read once, when the client is created.</summary>
public sealed class RecoverKvOptions
{
    /// <summary>The configuration section that is read by default.</summary>
    public const string SectionName = "RecoverKV";

    /// <summary>
    /// One or more nodes, separated by commas, each as <c>host:port</c> or as a host with the default port 4051.
    /// It may be a whole connection string, such as <c>kv1,kv2;Space=shop</c>, and so may have a password.
    /// </summary>
    public string? Endpoints { get; set; }

    /// <summary>
    /// The time within which each call completes once the client is connected, and for which a call waits for the first
    /// connection. The default is 10 seconds.
    /// </summary>
    public TimeSpan Deadline { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long one attempt to find the cluster lasts. The client then logs the failure and tries again. The default is
    /// 5 seconds.
    /// </summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>The files for TLS. Connections are not encrypted if none is set.</summary>
    public RecoverKvTlsOptions Tls { get; } = new();

    /// <inheritdoc cref="RecoverKvClientOptions.User"/>
    public string? User { get; set; }

    /// <summary>The password of <see cref="User"/>. Take it from a secret store, not from a settings file.</summary>
    public string? Password { get; set; }

    /// <inheritdoc cref="RecoverKvClientOptions.AllowPasswordWithoutTls"/>
    public bool AllowPasswordWithoutTls { get; set; }

    /// <inheritdoc cref="RecoverKvClientOptions.Zone"/>
    public string? Zone { get; set; }

    /// <summary>The key space to use; null for the default space. An empty name is refused, because it usually is a
    /// variable that is not set.</summary>
    public string? Space { get; set; }

    /// <summary>Takes the values that a configuration section has, and keeps the others.</summary>
    /// <exception cref="InvalidOperationException">A value has the wrong format.</exception>
    internal void Read(IConfiguration section)
    {
        Endpoints = Text(section.GetSection(nameof(Endpoints))) ?? Endpoints;
        Deadline = Duration(section.GetSection(nameof(Deadline))) ?? Deadline;
        ConnectTimeout = Duration(section.GetSection(nameof(ConnectTimeout))) ?? ConnectTimeout;
        Tls.Read(section.GetSection(nameof(Tls)));
        User = section[nameof(User)] ?? User;
        Password = section[nameof(Password)] ?? Password;
        AllowPasswordWithoutTls = Flag(section.GetSection(nameof(AllowPasswordWithoutTls))) ?? AllowPasswordWithoutTls;
        Zone = section[nameof(Zone)] ?? Zone;
        Space = section[nameof(Space)] ?? Space;
    }

    /// <summary>Validates the options and converts them for the core client.</summary>
    /// <exception cref="ArgumentException">An option is invalid. The message names it.</exception>
    internal (string[] Endpoints, RecoverKvClientOptions Options) Resolve()
    {
        if (string.IsNullOrWhiteSpace(Endpoints))
            throw new ArgumentException("Endpoints is not set; expected nodes such as \"kv1:4051,kv2:4051\".");
        var options = new RecoverKvClientOptions
        {
            Deadline = Deadline,
            ConnectTimeout = ConnectTimeout,
            Tls = Tls.Resolve(),
            User = string.IsNullOrEmpty(User) ? null : User,
            Password = string.IsNullOrEmpty(Password) ? null : Password,
            AllowPasswordWithoutTls = AllowPasswordWithoutTls,
            Zone = string.IsNullOrEmpty(Zone) ? null : Zone,
            Space = Space,
        };
        (var endpoints, options) = Parse(Endpoints, options);
        options.Validate(ContactPoint.ParseAll(endpoints));
        return (endpoints, options);
    }

    private static (string[], RecoverKvClientOptions) Parse(string endpoints, RecoverKvClientOptions options)
    {
        try
        {
            return ConnectionStrings.Parse(endpoints, options);
        }
        catch (ArgumentException e)
        {
            throw new ArgumentException($"Endpoints: {e.Message}", e);
        }
    }

    // A JSON array is accepted too. A string wins, so that an environment variable can override an array.
    private static string? Text(IConfigurationSection setting) => string.IsNullOrEmpty(setting.Value)
        && setting.GetChildren().Select(item => item.Value).ToArray() is [_, ..] items
        ? string.Join(',', items)
        : setting.Value;

    private static bool? Flag(IConfigurationSection setting) => setting.Value switch
    {
        null or "" => null,
        var text when bool.TryParse(text, out var flag) => flag,
        var text => throw new InvalidOperationException($"{setting.Path} is \"{text}\"; expected true or false."),
    };

    // TimeSpan alone would read "1" as one day.
    private static TimeSpan? Duration(IConfigurationSection setting) => setting.Value switch
    {
        null or "" => null,
        var text when text.AsSpan().Count(':') == 2
            && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var time) => time,
        var text => throw new InvalidOperationException(
            $"{setting.Path} is \"{text}\"; expected a duration as hh:mm:ss, such as 00:00:10."),
    };
}
