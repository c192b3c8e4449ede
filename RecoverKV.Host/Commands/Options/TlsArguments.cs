using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Commands;

/// <summary><c>--cacert FILE --cert FILE --key FILE</c>, or the variables of the environment that stand for
/// them.</summary>
internal sealed class TlsArguments
{
    private readonly Option<string> _authority = File("--cacert", "RECOVERKV_CACERT",
        "Use TLS and verify the nodes with the CA certificates in this PEM file.");

    private readonly Option<string> _certificate = File(
        "--cert", "RECOVERKV_CERT", "The client certificate (PEM).");

    private readonly Option<string> _key = File("--key", "RECOVERKV_KEY", "The client's private key (PEM).");

    public TlsArguments(Command command)
    {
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
            ?? (ofNodes && Environment.GetEnvironmentVariable(Variable(option)) is { Length: > 0 } text ? text : null);

        var (authority, certificate, key) = (Value(_authority), Value(_certificate), Value(_key));
        if (authority is null)
        {
            return certificate is null && key is null ? null
                : throw new UsageException(
                    "--cert and --key require --cacert, the CA certificate used to verify the nodes");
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

    private static string Variable(Option<string> option) =>
        $"RECOVERKV_{option.Name.TrimStart('-').ToUpperInvariant()}";

    private static Option<string> File(string name, string variable, string description) =>
        Arguments.NeverEmpty(
            new Option<string>(name) { Description = $"{description} Default: ${variable}.", HelpName = "FILE" });
}
