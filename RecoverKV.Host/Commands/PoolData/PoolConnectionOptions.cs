using System.CommandLine;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands.PoolData;

/// <summary>The connection to a pool's default space, for a command whose <c>--space</c> selects its input.</summary>
internal sealed class PoolConnectionOptions
{
    private readonly Option<string> _contact = Contacts.NewOption(
        $"The target pool. Default: ${Contacts.Variable}, those of the profile, or else {Contacts.Default}.");

    private readonly Option<double> _timeout;
    private readonly TlsArguments _tls;
    private readonly UserArguments _user;

    /// <param name="command">Gets the options.</param>
    /// <param name="terminal">Where passwords are read.</param>
    /// <param name="prefix">Begins the names of the options that the command may also have for another server.</param>
    public PoolConnectionOptions(Command command, Terminal terminal, string prefix = "--")
    {
        command.Add(_contact);
        command.Add(_timeout = Arguments.Seconds($"{prefix}timeout", 30, "The time limit for a request to the pool."));
        _tls = new TlsArguments(command, prefix: prefix);
        _user = new UserArguments(command, terminal, prefix: prefix);
    }

    public (IReadOnlyList<string> Contact, RecoverKvClientOptions Options) Read(ParseResult parsed)
    {
        var timeout = TimeSpan.FromSeconds(parsed.GetValue(_timeout));
        var (contact, login) = (Contacts.Given(parsed, _contact, _tls), _user.Read(parsed));
        return (
            contact ?? Contacts.Default.Split(','),
            login.ApplyTo(new() { Deadline = timeout, ConnectTimeout = timeout, Tls = _tls.Read(parsed) }));
    }
}
