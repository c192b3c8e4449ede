using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace RecoverKV.Client.Extensions;

/// <summary>
/// Configuration from the keys under a prefix, reloaded whenever they change. With the prefix <c>config/shop/</c>, the
/// key <c>config/shop/Mail/Host</c> becomes the setting <c>Mail:Host</c>.
/// </summary>
/// <remarks>Values are UTF-8 text. If two keys differ only in case, the later one in byte order wins.
/// <c>IConfigurationRoot.Reload</c> reads the keys at once. If that fails, the last settings stay, and it does not
/// throw.</remarks>
public sealed class RecoverKvConfigurationSource : IConfigurationSource
{
    /// <summary>How to reach the cluster. The provider has a client of its own.</summary>
    public RecoverKvOptions Connection { get; } = new();

    /// <summary>
    /// The prefix of the keys. A slash is appended unless it ends with a slash or a colon. An empty prefix means all
    /// keys.
    /// </summary>
    public string? Prefix { get; set; }

    /// <summary>
    /// Whether the application starts if the cluster is unavailable. It then waits for at most
    /// <see cref="RecoverKvOptions.ConnectTimeout"/>, and gets the settings later, as a reload.
    /// </summary>
    public bool Optional { get; set; }

    /// <summary>
    /// Gets the settings under the prefix before they are used, and throws to reject them. The last good settings then
    /// stay. In a host with a registered client, the application's options are validated as well.
    /// </summary>
    public Action<IConfiguration>? Validate { get; set; }

    /// <summary>
    /// Where the provider logs. With null, it logs to the host from its start on, if that has a registered client.
    /// </summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">The prefix is not set, or a connection option is invalid.</exception>
    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        try
        {
            return new RecoverKvConfigurationProvider(this);
        }
        catch (ArgumentException e)
        {
            throw new ArgumentException($"Invalid options for the RecoverKV configuration source: {e.Message}", e);
        }
    }
}
