using System.CommandLine;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary><c>--into-space NAME</c>, with the settings of the new key space and the connection to its pool.</summary>
internal sealed class IntoSpaceOptions
{
    private readonly Option<string?> _name = ArchiveOptions.Text(
        "--into-space", "NAME", "Create this key space in a running pool, instead of data directories.");

    private readonly Option<string> _contact = Contacts.NewOption(
        $"The target pool. Default: ${Contacts.Variable}, those of the profile, or else {Contacts.Default}.");

    private readonly Option<double> _timeout;
    private readonly SpaceSettingsOptions _settings;
    private readonly SpaceAdministratorOptions _administrator;
    private readonly TlsArguments _tls;
    private readonly UserArguments _user;
    private readonly Option[] _dependent;

    /// <param name="command">Gets the options.</param>
    /// <param name="terminal">Where passwords are read.</param>
    /// <param name="prefix">Begins the names of the options that the command may also have for another server.</param>
    public IntoSpaceOptions(Command command, Terminal terminal, string prefix = "--")
    {
        command.Add(_name);
        var others = command.Options.Count;
        (_settings, _administrator) = (new SpaceSettingsOptions(command), new SpaceAdministratorOptions(command));
        command.Add(_contact);
        command.Add(_timeout = Arguments.Seconds($"{prefix}timeout", 30, "The time limit for a request to the pool."));
        _tls = new TlsArguments(command, prefix: prefix);
        _user = new UserArguments(command, terminal, prefix: prefix);
        _dependent = [.. command.Options.Skip(others)];
    }

    /// <summary>The space to create; null without <c>--into-space</c>.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="input">Standard input, unless the command reads it.</param>
    /// <param name="directory">The directory of a new cluster.</param>
    /// <param name="nodes">The nodes of a new cluster.</param>
    /// <exception cref="UsageException">An option is invalid, or does not apply.</exception>
    public NewSpace? Read(ParseResult parsed, Stream? input, Argument directory, Option nodes)
    {
        if (parsed.GetValue(_name) is not { } name)
        {
            return Array.Find(_dependent, IsGiven) is { } given
                ? throw new UsageException($"{given.Name} requires {_name.Name}")
                : null;
        }

        if (SpaceName.Check(name) is { } problem) throw new UsageException($"{_name.Name}: {problem}");
        if (name == SpaceName.Default) throw new UsageException($"{_name.Name}: the default space always exists");
        if (IsGiven(nodes) || parsed.GetResult(directory) is { Tokens.Count: > 0 })
            throw new UsageException($"{_name.Name} cannot be used with {directory.Name} or {nodes.Name}");
        var timeout = TimeSpan.FromSeconds(parsed.GetValue(_timeout));
        return new NewSpace(
            name, Contacts.Given(parsed, _contact, _tls) ?? Contacts.Default.Split(','),
            _user.Read(parsed).ApplyTo(new() { Deadline = timeout, ConnectTimeout = timeout, Tls = _tls.Read(parsed) }),
            _settings.Read(parsed), _administrator.Read(parsed, input));

        bool IsGiven(Option option) => parsed.GetResult(option) is { Implicit: false };
    }
}
