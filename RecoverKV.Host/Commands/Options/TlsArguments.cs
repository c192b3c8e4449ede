using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Commands;

/// <summary><c>--cacert FILE --cert FILE --key FILE</c>, or the variables of the environment that stand for
/// them.</summary>
internal sealed class TlsArguments
{
    private readonly Option<string> _authority, _certificate, _key;
    private readonly string _server;

    /// <param name="command">Gets the options.</param>
    /// <param name="otherServer">The server's name, if it is not a node. The environment has no defaults for
    /// it.</param>
    public TlsArguments(Command command, string? otherServer = null)
    {
        Option<string> File(string name, string description) => Arguments.NeverEmpty(new Option<string>(name)
        {
            Description = otherServer is null ? $"{description} Default: ${Variable(name)}." : description,
            HelpName = "FILE",
        });

        _server = otherServer ?? "the nodes";
        _authority = File("--cacert", $"Use TLS and verify {_server} with the CA certificates in this PEM file.");
        _certificate = File("--cert", "The client certificate (PEM).");
        _key = File("--key", "The client's private key (PEM).");
        command.Add(_authority);
        command.Add(_certificate);
        command.Add(_key);
    }

    /// <summary>What they say; null: no TLS.</summary>
    /// <param name="parsed">The words.</param>
    /// <param name="ofNodes">Whether it is for nodes: the environment's are.</param>
    /// <exception cref="UsageException">A file is missing, or not what it should be.</exception>
    public TlsOptions? Read(ParseResult parsed, bool ofNodes = true)
    {
        string? Value(Option<string> option) => parsed.GetValue(option)
            ?? (ofNodes && Environment.GetEnvironmentVariable(Variable(option.Name)) is { Length: > 0 } text
                ? text
                : null);

        var (authority, certificate, key) = (Value(_authority), Value(_certificate), Value(_key));
        if (authority is null)
        {
            return certificate is null && key is null ? null
                : throw new UsageException(
                    $"--cert and --key require --cacert, the CA certificate used to verify {_server}");
        }

        try
        {
            Credentials.Load(authority, certificate, key);
            return new TlsOptions { Authority = authority, Certificate = certificate, Key = key };
        }
        catch (BadCredentialsException e)
        {
            var option = e.File switch
            {
                CredentialsFile.Authority => _authority,
                CredentialsFile.Certificate => _certificate,
                _ => _key,
            };
            throw new UsageException(
                $"{option.Name} {(e.Path.Length == 0 ? "is missing" : $"\"{e.Path}\"")}: {e.Message}");
        }
    }

    private static string Variable(string option) => $"RECOVERKV_{option.TrimStart('-').ToUpperInvariant()}";
}
