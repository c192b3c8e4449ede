using System.CommandLine;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Commands;

/// <summary><c>[--new-password-file FILE] [--interactive=false]</c>: the password that a command sets.</summary>
internal sealed class NewPasswordArguments
{
    /// <summary>Where such a password can come from, for error messages.</summary>
    public const string Advice = $"type it at the prompt, or use --new-password-file or ${PasswordInput.NewVariable}";

    private readonly Option<string?> _file = Arguments.Text(
        "--new-password-file", "FILE|-",
        "Read the new password from the first line of this file. Default: "
        + $"${PasswordInput.NewVariable}, or else a prompt, or standard input if that is not a terminal.");

    private readonly Option<bool> _interactive = new("--interactive")
    {
        Description = "As in etcdctl, --interactive=false reads the new password from standard input.",
    };

    /// <summary>Adds the options to a command.</summary>
    public void AddTo(Command command)
    {
        command.With(_file, _interactive);
        // The parser's own message would repeat a surplus argument, which is probably the password.
        var surplus = new Argument<string[]>("SURPLUS") { Hidden = true };
        command.Add(surplus);
        command.Validators.Add(result =>
        {
            if (result.GetResult(surplus) is { Tokens.Count: > 0 })
                result.AddError($"too many arguments: {PasswordInput.NoArgument}; {Advice}");
        });
    }

    /// <summary>Whether the command line names a file.</summary>
    public bool HasFile(ParseResult parsed) => parsed.GetValue(_file) is not null;

    /// <summary>Reads the password.</summary>
    /// <exception cref="UsageException">It is empty or unreadable, or was typed differently twice.</exception>
    public string Read(ParseResult parsed, CommandContext context, string user)
    {
        if (parsed.GetValue(_file) is { } file) return Clean(PasswordInput.FromFile(file, context.FreeInput));
        var isPiped = parsed.GetResult(_interactive) is { Implicit: false } && !parsed.GetValue(_interactive);
        if (!isPiped && PasswordInput.FromVariable(PasswordInput.NewVariable) is { } given) return Clean(given);
        if (isPiped || !context.Terminal.InputIsTerminal)
            return Clean(PasswordInput.FromFile("-", context.FreeInput));
        var password = PasswordInput.Prompt(context.Terminal, $"New password of {user}");
        return password == PasswordInput.Prompt(context.Terminal, "Type it again")
            ? password
            : throw new UsageException("the passwords do not match");
    }

    // Nobody would know to type such a character at a login.
    public static string Clean(string password) => StrayCharacters.Find(password) is { } stray
        ? throw new UsageException($"the new password {stray}; remove it, or type the password at the prompt")
        : password;
}
