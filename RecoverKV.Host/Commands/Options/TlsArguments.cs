using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Commands;

/// <summary><c>--cacert FILE --cert FILE --key FILE</c>, with their defaults from the environment and from
/// <c>--profile</c>.</summary>
internal sealed class TlsArguments
{
    private readonly Option<string> _authority, _certificate, _key;
    private readonly Option<string>? _profile;
    private readonly string _server;

    /// <param name="command">Gets the options.</param>
    /// <param name="otherServer">The server's name, if it is not a node. The environment has no defaults for
    /// it.</param>
    /// <param name="prefix">Begins the names of the options for the files.</param>
    public TlsArguments(Command command, string? otherServer = null, string prefix = "--")
    {
        Option<string> File(string name, string description) => Arguments.NeverEmpty(new Option<string>(name)
        {
            Description = otherServer is null ? $"{description} Default: ${Variable(name)}." : description,
            HelpName = "FILE",
        });

        _server = otherServer ?? "the nodes";
        _authority = File(
            $"{prefix}cacert", $"Use TLS and verify {_server} with the CA certificates in this PEM file.");
        _certificate = File($"{prefix}cert", "The client certificate (PEM).");
        _key = File($"{prefix}key", "The client's private key (PEM).");
        if (otherServer is null)
        {
            command.Add(_profile = Arguments.NeverEmpty(new Option<string>(Profile.Option)
            {
                Description = "Take the nodes and certificates from this profile, such as the one that `init` writes, "
                    + $"or from `{Profile.None}`. Default: ${Profile.Variable}, or else "
                    + $"~/.config/recoverkv/{Profile.FileName} if it exists. `bench` and `check` take a profile's "
                    + "nodes only with this option.",
                HelpName = "PATH",
            }));
        }

        command.With(_authority, _certificate, _key);
    }

    /// <summary>Whether the command line names a profile. The environment's addresses and certificates may then be
    /// those of another cluster, and do not apply.</summary>
    public bool NamesProfile(ParseResult parsed) => ProfileOption(parsed) is not (null or Profile.None);

    /// <summary>The profile that applies; null if none does.</summary>
    /// <exception cref="UsageException">It is unreadable or invalid.</exception>
    public Profile? ReadProfile(ParseResult parsed) =>
        Profile.Select(ProfileOption(parsed)) is { } path ? Profile.Load(path) : null;

    /// <summary>Reads the options; null means no TLS.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="ofNodes">Whether the connection is to nodes. Only then do the environment and a profile
    /// apply.</param>
    /// <exception cref="UsageException">A file is missing, or not what it should be.</exception>
    public TlsOptions? Read(ParseResult parsed, bool ofNodes = true)
    {
        string? Value(Option<string> option) => parsed.GetValue(option)
            ?? (ofNodes && !NamesProfile(parsed)
                && Environment.GetEnvironmentVariable(Variable(option.Name)) is { Length: > 0 } text
                    ? text
                    : null);

        var (authority, certificate, key) = (Value(_authority), Value(_certificate), Value(_key));
        // With another CA, the caller means another cluster, which must not get the profile's certificate by accident.
        var profile = ofNodes && (authority is null || NamesProfile(parsed)) ? ReadProfile(parsed) : null;
        if (profile is not null)
        {
            authority ??= profile.PathOf("cacert");
            if (certificate is null && key is null)
                (certificate, key) = (profile.PathOf("cert"), profile.PathOf("key"));
        }

        if (authority is null)
        {
            return certificate is null && key is null ? null
                : throw new UsageException(
                    $"{_certificate.Name} and {_key.Name} require {_authority.Name}, the CA certificate used to verify "
                    + _server);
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
                $"{option.Name} {(e.Path.Length == 0 ? "is missing" : $"\"{e.Path}\"")}: {e.Message}"
                + (profile is null ? "" : $" (with the profile {profile.File})"));
        }
    }

    private string? ProfileOption(ParseResult parsed) => _profile is null ? null : parsed.GetValue(_profile);

    private static string Variable(string option) => $"RECOVERKV_{option.Split('-')[^1].ToUpperInvariant()}";
}
