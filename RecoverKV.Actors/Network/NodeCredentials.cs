using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>A node's credentials, read again when their files change: connections that are made from then on have the
/// new ones. Files that do not fit each other (yet) are not taken. Thread-safe.</summary>
internal sealed class NodeCredentials
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Soon = TimeSpan.FromDays(14), Again = TimeSpan.FromDays(1);
    private readonly TlsSettings _settings;
    private readonly string _node;
    private volatile Credentials _current;
    private Credentials.Texts _texts;
    private string? _failure;
    private int _failures;
    private DateTime _warnAt;

    /// <summary>Reads them.</summary>
    /// <param name="settings">Where they are.</param>
    /// <param name="node">Whose they are.</param>
    /// <exception cref="InvalidSettingsException">A file is not what it should be.</exception>
    internal NodeCredentials(TlsSettings settings, string node)
    {
        (_settings, _node, _texts) = (settings, node, settings.Texts());
        _current = settings.Parse(node, _texts);
    }

    /// <summary>Reads those of a node; null if it has no TLS.</summary>
    internal static NodeCredentials? Of(NodeSettings settings) =>
        settings.Tls.On ? new NodeCredentials(settings.Tls, settings.Self.Node.Name) : null;

    /// <summary>Whether clients must show a certificate.</summary>
    internal bool ClientsNeedCertificates => _settings.ClientsNeedCertificates;

    internal TlsSettings Settings => _settings;

    /// <summary>Those of now.</summary>
    internal Credentials Current => _current;

    /// <summary>Reloads the files whenever they change. Call it once per instance.</summary>
    /// <param name="log">Receives reloads, failed reloads, and warnings that the certificate expires soon.</param>
    /// <param name="end">Completes when the credentials are no longer used.</param>
    internal async Task WatchAsync(Action<LoggedEvent> log, Task end)
    {
        while (!end.IsCompleted)
        {
            Refresh(log);
            await Task.Delay(Interval).ConfigureAwait(false);
        }
    }

    /// <summary>Why the other side is not this node; null if it is.</summary>
    internal static string? Objection(Secured connection, string to) => connection.Objection
        ?? (NodeCertificate.WhyNot(to, connection.Certificate!) is { } why
            ? $"its certificate ({Credentials.Name(connection.Certificate!)}) was rejected: {why}"
            : null);

    /// <summary>Why the other side may be no client; null if it may.</summary>
    internal string? ClientObjection(Secured connection) => connection.Certificate is not null ? connection.Objection
        : ClientsNeedCertificates
            ? "this node requires a client certificate (recoverkv.tls.client-certificates); pass --cert and --key"
        : null;

    private void Refresh(Action<LoggedEvent> log)
    {
        try
        {
            var texts = _settings.Texts();
            if (texts != _texts)
            {
                _current = _settings.Parse(_node, texts);
                (_texts, _warnAt) = (texts, default);
                log(new LoggedEvent(
                    LogEvents.CertificatesReloaded,
                    $"Reloaded the TLS certificates ({_settings.Path}); this node's certificate "
                    + $"{Ends(_current.Certificate!)}"));
            }

            _failure = null;
        }
        catch (InvalidSettingsException e)
        {
            // Files are exchanged one by one: what does not fit each other for a moment is not worth a line.
            if (e.Message != _failure) (_failure, _failures) = (e.Message, 0);
            if (++_failures == 2)
                log(new LoggedEvent(
                    LogEvents.CertificateReloadFailed,
                    $"Cannot reload the TLS certificates; the previous ones remain in use: {e.Message}"));
        }

        WarnOfEnd(log);
    }

    /// <summary>Warns, once a day, if the certificate expires soon.</summary>
    internal void WarnOfEnd(Action<LoggedEvent> log)
    {
        var now = DateTime.UtcNow;
        if (_current.Certificate!.NotAfter.ToUniversalTime() - now > Soon || now < _warnAt) return;
        _warnAt = now + Again;
        log(new LoggedEvent(
            LogEvents.CertificateExpiring,
            $"This node's certificate {Ends(_current.Certificate)}; rotate it soon ({_settings.Path}.certificate)",
            ("expires", $"{_current.Certificate.NotAfter.ToUniversalTime():s}Z")));
    }

    private static string Ends(X509Certificate2 certificate) => string.Create(
        CultureInfo.InvariantCulture, $"is valid until {certificate.NotAfter.ToUniversalTime():u}");
}
