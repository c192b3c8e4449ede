using System.CommandLine;
using System.CommandLine.Parsing;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>When a key that is put ends by itself: <c>--lease ID</c>, <c>--ttl DURATION</c> or
/// <c>--keep-lease</c>.</summary>
internal sealed class KeyLifeOptions
{
    private readonly Option<long> _lease = Arguments.Lease("--lease",
        "Attach the key to this lease. The key is deleted when the lease expires or is revoked. An unknown lease "
        + "gives exit code 3.");

    private readonly Option<double> _timeToLive = Arguments.TimeToLive(
        "Delete the key after this time, unless it is written again.");

    private readonly Option<bool> _keepLease = Arguments.Flag(
        "--keep-lease", "Keep the key's current lease or TTL. The key must exist.");

    private readonly Option[] _all;

    /// <summary>Adds them to a command.</summary>
    public KeyLifeOptions(Command command)
    {
        _all = [_lease, _timeToLive, _keepLease];
        command.With(_all);
        command.Validators.Add(result =>
        {
            if (_all.Count(o => IsGiven(result.GetResult(o))) > 1)
                result.AddError("specify at most one of --lease, --ttl and --keep-lease");
        });
    }

    /// <summary>What they say; null: nothing.</summary>
    public PutOptions? Read(ParseResult parsed) => !_all.Any(o => IsGiven(parsed.GetResult(o))) ? null : new PutOptions
    {
        Lease = parsed.GetValue(_lease),
        TimeToLive = parsed.GetValue(_timeToLive) is > 0 and var seconds ? TimeSpan.FromSeconds(seconds) : null,
        KeepLease = parsed.GetValue(_keepLease),
    };

    // A flag has a result also where nobody gave it.
    private static bool IsGiven(OptionResult? result) => result is { Implicit: false };
}
