using RecoverKV.Client;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Configuration;

/// <summary>TLS of a node's connections, with its peers and its clients: <c>recoverkv.tls</c> in
/// hocon/reference.conf.</summary>
public sealed record TlsSettings
{
    private const string NodePath = "recoverkv.tls";

    /// <summary>Whether connections are encrypted.</summary>
    public required bool On { get; init; }

    /// <summary>The file with the node's certificate, and those between it and the authority.</summary>
    public required string Certificate { get; init; }

    /// <summary>The file with its private key.</summary>
    public required string Key { get; init; }

    /// <summary>The file with the certificates of those who sign certificates of nodes and clients.</summary>
    public required string Authority { get; init; }

    /// <summary>Whether clients must show a certificate.</summary>
    public required bool ClientsNeedCertificates { get; init; }

    /// <summary>The block that has these settings.</summary>
    internal string Path { get; private init; } = NodePath;

    /// <summary>Whether these are the files of etcd's port alone.</summary>
    internal bool IsForEtcd => Path != NodePath;

    /// <summary>Whether clients are asked for a certificate. Only etcd's port can do without a CA.</summary>
    internal bool ChecksClients => Path == NodePath || Authority.Length > 0;

    /// <param name="read">The settings.</param>
    /// <param name="listensAt">The host that it listens at.</param>
    /// <exception cref="InvalidSettingsException">One of the settings makes no sense.</exception>
    internal static TlsSettings Read(SettingsReader read, string listensAt)
    {
        var isGiven = IsGiven(read);
        var settings = new TlsSettings
        {
            On = isGiven && read.Choice("tls.mode", SettingsReader.OnOff),
            Certificate = read.FullPath("tls.certificate"),
            Key = read.FullPath("tls.key"),
            Authority = read.FullPath("tls.authority"),
            ClientsNeedCertificates = AreRequired(read, "tls.client-certificates"),
        };
        if (!isGiven && !Hosts.IsLoopback(listensAt))
            read.Refuse(InvalidSettingsException.Expected(
                $"{NodePath}.mode", "", "on or off",
                $"This node listens on {listensAt}, which other machines can reach. Set it to on to use TLS, or to off "
                + "to accept unencrypted traffic."));
        // A check guesses an invalid mode, so as not to ask for files that were never meant.
        return read.IsRefused($"{NodePath}.mode") ? settings with { On = settings.Certificate.Length > 0 } : settings;
    }

    /// <summary>The files of etcd's port, which are read when it opens; null if it has none of its own.</summary>
    internal static TlsSettings? ReadForEtcd(SettingsReader read)
    {
        var own = new TlsSettings
        {
            On = true,
            Path = "recoverkv.etcd",
            Certificate = read.FullPath("etcd.certificate"),
            Key = read.FullPath("etcd.key"),
            Authority = read.FullPath("etcd.authority"),
            ClientsNeedCertificates = AreRequired(read, "etcd.client-certificates"),
        };
        return own switch
        {
            { Certificate: "", Key: "", Authority: "", ClientsNeedCertificates: true } => null,
            { Certificate: "" } => throw Missing(
                "certificate", "key, authority and client-certificates apply only with the port's own certificate."),
            { Key: "" } => throw Missing("key", "The port's own certificate needs its private key."),
            { Authority: "", ClientsNeedCertificates: true } => throw Missing(
                "authority", $"To accept any client, set {own.Path}.client-certificates = optional."),
            _ => own,
        };

        InvalidSettingsException Missing(string key, string hint) =>
            InvalidSettingsException.Expected($"{own.Path}.{key}", "", "the path of a PEM file", hint);
    }

    /// <summary>Whether it was decided if there is TLS: it need not be where nobody but this machine can
    /// listen.</summary>
    internal static bool IsGiven(SettingsReader read) =>
        read.Text("tls.mode").Length > 0 || read.IsRefused($"{NodePath}.mode");

    /// <summary>The node's certificate as a client certificate, or null without TLS.</summary>
    internal TlsOptions? ForClient() =>
        On ? new TlsOptions { Authority = Authority, Certificate = Certificate, Key = Key } : null;

    /// <summary>Reads the files.</summary>
    /// <param name="node">The id that the certificate must have.</param>
    /// <exception cref="InvalidSettingsException">One is not what it should be.</exception>
    internal Credentials Load(string node) => Parse(node, Texts());

    /// <summary>Reports each file that cannot be read, whereas <see cref="Texts"/> stops at the first.</summary>
    internal void CheckFiles(Action<Exception> report)
    {
        (string Path, CredentialsFile Kind)[] files =
        [
            (Authority, CredentialsFile.Authority), (Certificate, CredentialsFile.Certificate),
            (Key, CredentialsFile.Key),
        ];
        foreach (var (path, kind) in files.Where(file => file.Path.Length > 0))
        {
            try
            {
                _ = PemFile.Read(path, kind);
            }
            catch (BadCredentialsException e)
            {
                report(Of(e));
            }
        }
    }

    /// <exception cref="InvalidSettingsException">One cannot be read.</exception>
    internal Credentials.Texts Texts()
    {
        if (Certificate.Length == 0)
            throw InvalidSettingsException.Expected(
                $"{Path}.certificate", "", "the path of the node's certificate");
        try
        {
            return Credentials.Texts.Read(ChecksClients ? Authority : Certificate, Certificate, Key);
        }
        catch (BadCredentialsException e)
        {
            throw Of(e);
        }
    }

    /// <exception cref="InvalidSettingsException">One is not what it should be.</exception>
    internal Credentials Parse(string node, Credentials.Texts texts)
    {
        try
        {
            var credentials = Credentials.Parse(texts);
            // The CA of etcd's clients need not be the one that has signed its server's certificate.
            if (IsForEtcd) return credentials;
            if (NodeCertificate.WhyNot(node, credentials.Certificate!) is { } wrong)
                throw InvalidSettingsException.Of($"{Path}.certificate", SettingsReader.Quote(Certificate), wrong);
            return credentials.WhyNotOwn(asServer: true) is { } why
                ? throw new BadCredentialsException(CredentialsFile.Certificate, Certificate, why)
                : credentials;
        }
        catch (BadCredentialsException e)
        {
            throw Of(e);
        }
    }

    private static bool AreRequired(SettingsReader read, string path) =>
        read.Choice(path, new Dictionary<string, bool> { ["required"] = true, ["optional"] = false });

    private InvalidSettingsException Of(BadCredentialsException e)
    {
        var key = e.File switch
        {
            CredentialsFile.Authority when ChecksClients => "authority",
            CredentialsFile.Key => "key",
            _ => "certificate",
        };
        // The clock may not be set yet, and the files may be mounted late or be in the middle of a rotation.
        return new(InvalidSettingsException.Of($"{Path}.{key}", SettingsReader.Quote(e.Path), e.Message).Message)
        {
            IsTransient = e.Path.Length > 0,
        };
    }
}
