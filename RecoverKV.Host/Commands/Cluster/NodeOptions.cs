using System.CommandLine;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Connection;
using static RecoverKV.Host.HoconText;

namespace RecoverKV.Host.Commands;

/// <summary>The options of <c>node</c> that make up the node's settings.</summary>
internal sealed class NodeOptions
{
    private readonly Option<string?> _config = Arguments.Text(
        "--config", DashArguments.FileOrStream, "The node's configuration file (HOCON), or standard input.");
    private readonly Option<string?> _name = Arguments.Text("--name", "ID", "The ID of this node.");
    private readonly Option<string?> _address =
        Arguments.Text("--address", "HOST:PORT", "The address at which the other nodes reach this node.");
    private readonly Option<string[]> _join = new("--join")
    {
        Description = "A node of the running cluster that this node joins. Can be repeated.",
        HelpName = "HOST:PORT",
    };
    private readonly Option<bool> _spare = new("--spare")
    {
        Description = "Wait until a member must be replaced, instead of joining at once.",
    };
    private readonly Option<bool> _observer = new("--observer")
    {
        Description = "Join as an observer, which serves clients but never votes.",
    };
    private readonly Option<string?> _zone =
        Arguments.Text("--zone", "NAME", "The failure domain of this node, such as a rack.");
    private readonly Option<string?> _data =
        Arguments.Text("--data", "DIR", "The data directory. Without --config, the default is data/ID.");
    private readonly Option<string[]> _settings = SettingsOption.Create();

    public IEnumerable<Option> All => [_config, _name, _address, _join, _spare, _observer, _zone, _data, _settings];

    /// <exception cref="UsageException">An option is missing or malformed.</exception>
    /// <exception cref="InvalidSettingsException">A setting is invalid.</exception>
    public NodeSettings Load(ParseResult parsed, Stream input, Action<Exception>? report = null)
    {
        var (name, address) = (parsed.GetValue(_name), parsed.GetValue(_address));
        if (name is not null && !Member.IsNodeId(name))
            throw new UsageException($"--name \"{name}\": use up to 32 letters, digits, - and _");
        if (address is not null) CheckAddress(_address, address);
        var join = (parsed.GetValue(_join) ?? [])
            .SelectMany(list => EndpointList.Split(list).DefaultIfEmpty(list)).ToList();
        join.ForEach(contact => CheckAddress(_join, contact));

        List<string> settings = [.. parsed.GetValue(_settings) ?? []];
        (string, Option<string?>)[] texts = [("node", _name), ("address", _address), ("zone", _zone), ("data", _data)];
        foreach (var (key, option) in texts)
        {
            if (parsed.GetValue(option) is { } value) settings.Add($"recoverkv.{key}={Quote(value)}");
        }

        if (join.Count > 0) settings.Add($"recoverkv.join=[{string.Join(", ", join.Select(each => Quote(each)))}]");
        if (parsed.GetValue(_spare)) settings.Add("recoverkv.spare=on");
        if (parsed.GetValue(_observer)) settings.Add("recoverkv.observer=on");
        if (parsed.GetValue(_config) is { } file)
            return file == "-" ? NodeConfig.Load(input, settings, report) : NodeConfig.Load(file, settings, report);
        return name is not null && address is not null
            ? NodeConfig.Of($"recoverkv.data = {Quote(Path.Combine("data", name))}", settings, report: report)
            : throw new UsageException(
                "node needs either --config FILE, or --name ID and --address HOST:PORT to join a running cluster");
    }

    private static void CheckAddress(Option option, string text)
    {
        if (ContactPoint.TryParse(text) is null)
            throw new UsageException($"{option.Name} \"{text}\": expected HOST:PORT, such as 10.0.0.4:4051");
    }
}
