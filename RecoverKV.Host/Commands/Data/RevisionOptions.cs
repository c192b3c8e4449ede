using System.CommandLine;
using RecoverKV.Server.Archive.Restoring;

namespace RecoverKV.Host.Commands.Data;

/// <summary><c>--bump-revision N</c>, <c>--keep-revision</c> and <c>--restore-users</c></summary>
internal sealed class RevisionOptions
{
    private readonly BumpRevisionOption _bump = new();
    private readonly Option<bool> _keep = Arguments.Flag("--keep-revision", "The same as --bump-revision 0.");
    private readonly Option<bool> _users = UsersOption();

    public RevisionOptions(Command command)
    {
        command.With(_bump.Option, _keep, _users);
    }

    public static Option<bool> UsersOption() => Arguments.Flag(
        "--restore-users",
        "Take the users and roles of the old data too, even those that were removed since. Default: keep the latest "
        + "ones that the pool or the archive has.");

    /// <exception cref="UsageException">The number is invalid, or both options are given.</exception>
    public RevisionBump Read(ParseResult parsed) => (_bump.ValueOf(parsed), parsed.GetValue(_keep)) switch
    {
        ({ Given: > 0 }, true) => throw new UsageException("--keep-revision cannot be used with --bump-revision"),
        var (bump, keeps) => keeps ? new RevisionBump(0) : bump,
    };

    public bool RestoresUsers(ParseResult parsed) => parsed.GetValue(_users);
}
