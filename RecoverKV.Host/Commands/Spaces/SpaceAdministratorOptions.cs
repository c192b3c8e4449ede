using System.CommandLine;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>The options that give a new key space its first user.</summary>
internal sealed class SpaceAdministratorOptions
{
    private readonly Option<string?> _name = Arguments.Text(
        "--admin", "USER",
        "Enable authentication in the space, with this user as its root. If the pool has authentication enabled and "
        + "the space does not, the default is the name in your certificate; a password login has no default.");

    private readonly Option<string?> _password = Arguments.Text(
        "--admin-password-file", "FILE|-",
        "That user's password, required without TLS. Without one, it logs in with a client certificate.");

    public SpaceAdministratorOptions(Command command)
    {
        command.With(All);
    }

    public Option<string?>[] All => [_name, _password];

    /// <exception cref="UsageException">The password cannot be read, or has no user.</exception>
    public SpaceAdministrator? Read(ParseResult parsed, Stream? input) =>
        (parsed.GetValue(_name), parsed.GetValue(_password)) switch
        {
            (null, null) => null,
            (null, _) => throw new UsageException($"{_password.Name} requires {_name.Name}"),
            (var name, null) => new SpaceAdministrator(name),
            var (name, file) =>
                new SpaceAdministrator(name, NewPasswordArguments.Clean(PasswordInput.FromFile(file, input))),
        };
}
