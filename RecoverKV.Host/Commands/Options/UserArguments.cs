using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Commands;

/// <summary>The user of a command. Without a name, it is the user of the client certificate, or nobody.</summary>
internal sealed record UserLogin(string? Name = null, string? Password = null, bool AllowWithoutTls = false)
{
    /// <summary>The key space that has the user; null for the default space.</summary>
    public string? Space { get; init; }

    /// <summary>The options of a client that logs in so.</summary>
    public RecoverKvClientOptions ApplyTo(RecoverKvClientOptions options) =>
        options with { User = Name, Password = Password, AllowPasswordWithoutTls = AllowWithoutTls, Space = Space };

    /// <inheritdoc/>
    public override string ToString() => Name ?? "";
}

/// <summary><c>--user NAME [--password-file FILE] [--allow-password-without-tls]</c>, or their environment
/// variables.</summary>
internal sealed class UserArguments
{
    /// <summary>The one connection option without a value.</summary>
    public const string WithoutTls = "--allow-password-without-tls";

    /// <summary>The environment variables that stand in for the options.</summary>
    public const string UserVariable = "RECOVERKV_USER", FileVariable = "RECOVERKV_PASSWORD_FILE",
        WithoutTlsVariable = "RECOVERKV_ALLOW_PASSWORD_WITHOUT_TLS";

    private readonly Option<string> _user, _file;
    private readonly Option<bool>? _withoutTls;
    private readonly Terminal _terminal;
    private readonly string _passwordVariable;

    /// <summary>Adds the options to a command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="terminal">Where the password is read.</param>
    /// <param name="otherVariable">For a server that is not a node: the variable with its password. The other
    /// variables then do not apply.</param>
    /// <param name="prefix">Begins the names of the options for the user and the password.</param>
    public UserArguments(Command command, Terminal terminal, string? otherVariable = null, string prefix = "--")
    {
        _user = Arguments.NeverEmpty(new Option<string>($"{prefix}user") { HelpName = "NAME" });
        _file = Arguments.NeverEmpty(new Option<string>($"{prefix}password-file") { HelpName = "FILE|-" });
        (_terminal, _passwordVariable) = (terminal, otherVariable ?? PasswordInput.Variable);
        _user.Description = "Log in as this user." + (otherVariable is null ? $" Default: ${UserVariable}." : "");
        _file.Description = "Read the user's password from the first line of this file, or of standard input. "
            + $"Default: ${_passwordVariable}, {(otherVariable is null ? $"${FileVariable}, " : "")}or else a prompt.";
        command.With(_user, _file);
        if (otherVariable is null) command.Add(_withoutTls = Arguments.Flag(WithoutTls, WithoutTlsDescription));
    }

    /// <summary>The help text of <see cref="WithoutTls"/>.</summary>
    public static string WithoutTlsDescription => "Send passwords to other machines even without TLS.";

    private bool IsForNodes => _withoutTls is not null;

    /// <summary>Reads the options, and the password if there is a user.</summary>
    /// <exception cref="UsageException">The password is missing, unreadable, or part of the name.</exception>
    public UserLogin Read(ParseResult parsed)
    {
        var withoutTls = _withoutTls is not null && (parsed.GetValue(_withoutTls) || IsSet(WithoutTlsVariable));
        if ((parsed.GetValue(_user) ?? NodeVariable(UserVariable)) is not { } user)
        {
            return parsed.GetValue(_file) is null
                ? new UserLogin(AllowWithoutTls: withoutTls)
                : throw new UsageException($"{_file.Name} requires {_user.Name}");
        }

        if (user.Contains(':', StringComparison.Ordinal))
            throw new UsageException($"{_user.Name} takes only a name: {PasswordInput.NoArgument}; {Advice}");
        if (!Principal.IsName(user))
            throw new UsageException($"{_user.Name}: expected at most {Principal.MaxNameBytes} bytes, all printable");
        return new UserLogin(user, PasswordOf(parsed, user), withoutTls);
    }

    /// <summary>For a call that logs in nowhere.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="missing">The option without which it does not.</param>
    /// <exception cref="UsageException">The command line names a user.</exception>
    public UserLogin Refuse(ParseResult parsed, string missing) =>
        parsed.GetValue(_user) is null ? new UserLogin() : throw new UsageException($"--user requires {missing}");

    private string Advice => $"use {_file.Name} or ${_passwordVariable}, or type it at the prompt of a terminal";

    private string PasswordOf(ParseResult parsed, string user)
    {
        if (parsed.GetValue(_file) is { } file) return PasswordInput.FromFile(file, _terminal.Input);
        if (PasswordInput.FromVariable(_passwordVariable) is { } password) return password;
        if (NodeVariable(FileVariable) is { } named) return PasswordInput.FromFile(named, _terminal.Input);
        return _terminal.InputIsTerminal
            ? PasswordInput.Prompt(_terminal, $"Password of {user}")
            : throw new UsageException($"user \"{user}\" needs a password; {Advice}");
    }

    private string? NodeVariable(string name) =>
        IsForNodes && Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? text : null;

    private bool IsSet(string variable) => NodeVariable(variable)?.ToUpperInvariant() switch
    {
        "1" or "TRUE" or "ON" => true,
        null or "0" or "FALSE" or "OFF" => false,
        _ => throw new UsageException($"the environment variable {variable}: expected 1 or 0"),
    };
}
