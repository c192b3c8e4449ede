using System.CommandLine;
using System.Globalization;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>The settings of a key space as options. The pool checks their ranges.</summary>
internal sealed class SpaceSettingsOptions
{
    private readonly Option<string?> _replicas = Arguments.Text(
        "--replicas", "N", "The number of replicas, 1 to 9. A new space has 3, or one on each node of a smaller pool.");

    private readonly Option<string?> _quota = Arguments.Text(
        "--quota", "SIZE", "The memory for its keys and values, at least 16MiB. A new space has 1GiB.");

    private readonly Option<string?> _port = Arguments.Text(
        "--etcd-port", "PORT",
        "The port on which the nodes serve the space to etcd's clients; 0 for none. The nodes of `up` use consecutive "
        + "ports.");

    private readonly Option<string?> _rate = Arguments.Text(
        "--rate-limit", "N", "The request units per second that each node serves for the space; 0 for no limit.");

    private readonly Option<string?> _userRate =
        Arguments.Text("--user-rate-limit", "N", "The same limit for each user of the space.");

    public SpaceSettingsOptions(Command command)
    {
        command.With(All);
    }

    public Option<string?>[] All => [_replicas, _quota, _port, _rate, _userRate];

    /// <exception cref="UsageException">A value is malformed.</exception>
    public SpaceOptions Read(ParseResult parsed)
    {
        return new SpaceOptions
        {
            Replicas = Number(_replicas),
            QuotaBytes = parsed.GetValue(_quota) is not { } size ? null
                : Units.Bytes(size) is >= 0 and < long.MaxValue and { } bytes ? (long)bytes
                : throw new UsageException($"--quota: expected a size such as 512MiB or 2GiB, got \"{size}\""),
            EtcdPort = Number(_port),
            RateLimit = Number(_rate),
            UserRateLimit = Number(_userRate),
        };

        int? Number(Option<string?> option) => parsed.GetValue(option) is not { } text ? null
            : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
            : throw new UsageException($"{option.Name}: expected a whole number, got \"{text}\"");
    }
}
