using System.CommandLine;

namespace RecoverKV.Host.Commands.Data;

/// <summary>How a restore changes the revision.</summary>
/// <param name="Given">The value of <c>--bump-revision</c>; 0 if it is absent.</param>
/// <param name="Keeps">Whether <c>--keep-revision</c> is given.</param>
internal readonly record struct RevisionBump(long Given, bool Keeps)
{
    private const long Margin = 1_000_000_000;

    /// <summary>The bump of data whose cluster is known to have got further by so many writes.</summary>
    public long Above(long ahead) => Keeps ? 0 : Math.Max(ahead, 0) + (Given > 0 ? Given : Margin);
}

/// <summary><c>--bump-revision N</c> and <c>--keep-revision</c></summary>
internal sealed class RevisionOptions
{
    private readonly BumpRevisionOption _bump = new();

    private readonly Option<bool> _keep = Arguments.Flag(
        "--keep-revision", "Keep the revision and the key history, where the default is to bump the revision.");

    public RevisionOptions(Command command)
    {
        command.Add(_bump.Option);
        command.Add(_keep);
    }

    /// <exception cref="UsageException">The number is invalid, or both options are given.</exception>
    public RevisionBump Read(ParseResult parsed) => (_bump.ValueOf(parsed), parsed.GetValue(_keep)) switch
    {
        (not 0, true) => throw new UsageException("--keep-revision cannot be used with --bump-revision"),
        var (given, keeps) => new RevisionBump(given, keeps),
    };
}
