using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.PoolData;

namespace RecoverKV.Host.Commands;

/// <summary><c>--into-space NAME</c>, with the settings of the new key space and the connection to its pool.</summary>
internal sealed class IntoSpaceOptions
{
    private readonly Option<string?> _name = Arguments.Text(
        "--into-space", "NAME", "Create this key space in a running pool, instead of data directories.");

    private readonly SpaceSettingsOptions _settings;
    private readonly SpaceAdministratorOptions _administrator;
    private readonly PoolConnectionOptions _pool;
    private readonly Option[] _dependent;

    /// <param name="command">Gets the options.</param>
    /// <param name="terminal">Where passwords are read.</param>
    /// <param name="prefix">Begins the names of the options that the command may also have for another server.</param>
    public IntoSpaceOptions(Command command, Terminal terminal, string prefix = "--")
    {
        command.Add(_name);
        var others = command.Options.Count;
        (_settings, _administrator) = (new SpaceSettingsOptions(command), new SpaceAdministratorOptions(command));
        _pool = new PoolConnectionOptions(command, terminal, prefix);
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
        var (contact, connection) = _pool.Read(parsed);
        return new NewSpace(name, contact, connection, _settings.Read(parsed), _administrator.Read(parsed, input));

        bool IsGiven(Option option) => parsed.GetResult(option) is { Implicit: false };
    }
}
