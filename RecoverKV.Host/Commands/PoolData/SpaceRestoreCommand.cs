using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands.PoolData;

/// <summary><c>space restore NAME SOURCE [--replace]</c></summary>
internal sealed class SpaceRestoreCommand
{
    private readonly Argument<string> _name = new("NAME") { Description = "The key space to create or replace." };

    private readonly Argument<string> _source = Arguments.Text(
        "SOURCE",
        "A backup file or snapshot of etcd, - for standard input, a directory from `pool backup`, or an archive.");

    private readonly Option<bool> _replace = Arguments.Flag(
        "--replace", "Replace the data of an existing space. It keeps its users, and the settings that are not given.");

    private readonly Option<bool> _force = Arguments.Flag(
        "--force", "Replace a space although most of its nodes do not respond. Switch them off first.");

    private readonly Option<bool> _erase =
        Arguments.Flag("--erase", "Erase the replaced data at once. This cannot be undone.");

    private readonly Option<bool> _yes =
        Arguments.Flag("--yes", "Do not ask before another store's data replaces the space, or kept data is evicted.");

    // Without the environment's default, which would put one tenant's data into another's space.
    private readonly Option<string?> _from = Arguments.Text(
        SpaceOption.Name, "NAME", "The key space to read from an archive or a pool backup. Default: the same name.");

    private readonly Terminal _terminal;
    private readonly Command _command;
    private readonly RevisionOptions _revision;
    private readonly ArchivePoint _point;
    private readonly SpaceSettingsOptions _settings;
    private readonly SpaceAdministratorOptions _administrator;
    private readonly PoolConnectionOptions _pool;

    private SpaceRestoreCommand(Terminal terminal)
    {
        _terminal = terminal;
        _command = new Command("restore", "Restore a key space from a backup, snapshot or archive")
        {
            _name, _source, _replace, _force, _erase, _yes, ChangeSummary.NewOption(), _from, JsonOutput.NewOption(),
        };
        (_revision, _point) = (new RevisionOptions(_command), new ArchivePoint(_command));
        (_settings, _administrator) = (new SpaceSettingsOptions(_command), new SpaceAdministratorOptions(_command));
        _pool = new PoolConnectionOptions(_command, terminal);
        _command.SetAction(RunAsync);
    }

    public static Command Create(Terminal terminal) => new SpaceRestoreCommand(terminal)._command;

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var (name, replaces) = (parsed.GetRequiredValue(_name), parsed.GetValue(_replace));
        var from = parsed.GetValue(_from) ?? name;
        if ((SpaceName.Check(name) ?? SpaceName.Check(from)) is { } problem) throw new UsageException(problem);
        if (name == SpaceName.Default)
            throw new UsageException("the default space is restored offline, with `restore` or `pool restore`");
        if (parsed.GetValue(_erase) && !replaces) throw new UsageException("--erase requires --replace");
        var source = SourceOf(parsed, from);
        var (contact, connection) = _pool.Read(parsed);
        var (settings, administrator) =
            (_settings.Read(parsed), _administrator.Read(parsed, source == "-" ? null : _terminal.Input));

        var restore = new SpaceRestore(_terminal, parsed, source, _point, _revision)
        {
            From = from,
            IsConfirmed = parsed.GetValue(_yes),
        };
        var target = new NewSpace(name, contact, connection, settings, administrator)
        {
            Replaces = replaces,
            IsForced = parsed.GetValue(_force),
            Erases = parsed.GetValue(_erase),
        };
        return await restore.RunAsync(target, cancellation);
    }

    private string SourceOf(ParseResult parsed, string space)
    {
        var source = parsed.GetRequiredValue(_source);
        if (new PoolBackup(source) is { Exists: true } backup)
        {
            _point.RefuseAll(parsed, $"an archive, but {source} is a pool backup");
            return backup.FileOf(space);
        }

        if (!RestoreCommand.IsArchive(source))
            _point.RefuseAll(parsed, $"an archive, but {source} is neither an s3:// URL nor a directory", _from);
        return source;
    }
}
