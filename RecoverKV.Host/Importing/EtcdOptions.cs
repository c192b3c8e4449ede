using System.CommandLine;
using RecoverKV.Client.Network;
using RecoverKV.Host.Commands;
using RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Host.Importing;

/// <summary>The options that say how to reach etcd.</summary>
internal sealed class EtcdOptions
{
    private const string PasswordVariable = "ETCDCTL_PASSWORD";
    private const int DefaultPort = 2379;

    private readonly Option<string> _endpoint = new("--etcd")
    {
        Description = "The client URL of one etcd member, or its HOST[:PORT]. Required.",
        HelpName = "ENDPOINT",
        Required = true,
    };

    private readonly Option<double> _timeout = Arguments.Seconds("--timeout", 30, "The time limit for each request.");
    private readonly TlsArguments _tls;
    private readonly UserArguments _user;

    public EtcdOptions(Command command, Terminal terminal)
    {
        command.With(_endpoint, _timeout);
        _tls = new TlsArguments(command, "etcd");
        _user = new UserArguments(command, terminal, PasswordVariable);
    }

    /// <summary>A client, which connects at its first call.</summary>
    /// <exception cref="UsageException">An option is invalid.</exception>
    public EtcdConnection Connect(ParseResult parsed)
    {
        var tls = _tls.Read(parsed, ofNodes: false);
        return new EtcdConnection(
            Endpoint(StrayCharacters.Trim(parsed.GetRequiredValue(_endpoint)), tls is not null),
            tls is null ? null : Credentials.Load(tls.Authority, tls.Certificate, tls.Key), Login(parsed),
            TimeSpan.FromSeconds(parsed.GetValue(_timeout)));
    }

    private static Uri Endpoint(string text, bool hasTls)
    {
        // The message must not repeat a password.
        if (text.Contains('@')) throw new UsageException("--etcd: give the user with --user");
        var (scheme, address) = text.Split("://", 2) is [var given, var rest] ? (given, rest)
            : (hasTls ? "https" : "http", text);
        // With a scheme that has no default port, an absent port can be told from 80.
        if (scheme is not ("http" or "https") || !Uri.TryCreate($"tcp://{address}", UriKind.Absolute, out var url)
            || url is not { AbsolutePath: "/", Query: "", Fragment: "", Port: not 0 }
            || url.HostNameType is UriHostNameType.Basic or UriHostNameType.Unknown)
            throw new UsageException($"--etcd: expected one endpoint, such as http://10.0.0.1:2379, got \"{text}\"");
        if (hasTls && scheme == "http") throw new UsageException("--cacert requires an https:// endpoint");
        return new UriBuilder(scheme, url.Host, url.Port < 0 ? DefaultPort : url.Port).Uri;
    }

    private AuthenticateRequest? Login(ParseResult parsed) => _user.Read(parsed) is { Name: { } name } login
        ? new AuthenticateRequest { Name = name, Password = login.Password }
        : null;
}
