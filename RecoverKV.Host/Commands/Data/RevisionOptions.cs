using System.CommandLine;
using RecoverKV.Server.Archive.Restoring;

namespace RecoverKV.Host.Commands.Data;

/// <summary><c>--bump-revision N</c> and <c>--keep-revision</c></summary>
internal sealed class RevisionOptions
{
    private readonly BumpRevisionOption _bump = new();

    private readonly Option<bool> _keep = Arguments.Flag(
        "--keep-revision", "Keep the revision and the key history, where the default is to bump the revision.");

    public RevisionOptions(Command command)
    {
        command.With(_bump.Option, _keep);
    }

    /// <exception cref="UsageException">The number is invalid, or both options are given.</exception>
    public RevisionBump Read(ParseResult parsed) => (_bump.ValueOf(parsed), parsed.GetValue(_keep)) switch
    {
        (not 0, true) => throw new UsageException("--keep-revision cannot be used with --bump-revision"),
        var (given, keeps) => new RevisionBump(given, keeps),
    };
}
