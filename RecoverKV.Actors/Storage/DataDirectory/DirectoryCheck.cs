using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Storage.DataDirectory;

/// <summary>The checks of <see cref="DataFolder.Open"/> that change nothing, so another process may hold the directory.
/// They open no database, because SQLite would create files.</summary>
internal sealed class DirectoryCheck(string path, NodeId node)
{
    private string Journal => Path.Combine(path, JournalFile.Name);

    private string Store => Path.Combine(path, CheckpointFile.Name);

    private string IdentityFile => Path.Combine(path, Identity.FileName);

    /// <summary>Runs all checks, for a node that is not starting.</summary>
    /// <exception cref="NodeFailedException">A start would refuse the directory, or discard its data.</exception>
    public void Run()
    {
        RefuseWrongPlace();
        if (new Retirement(path).IsUnfinished) return;
        if (!File.Exists(IdentityFile))
        {
            RefuseLeftovers();
            if (JournalFile.Files(Journal).Any()) throw Damage($"{IdentityFile} is missing");
            return;
        }

        if (ReadIdentity() is null) throw Damage($"{IdentityFile} is damaged");
        RequireJournal();
        if (JournalFile.WrongHeader(Journal) is { } wrong) throw Damage($"{Journal} is damaged: {wrong}");
    }

    public void RefuseWrongPlace()
    {
        if (File.Exists(path))
            throw new NodeFailedException($"The data directory {path} is a file. Set recoverkv.data to a directory.");
        if (!Directory.Exists(path)) return;
        // A node that has run there already keeps its data.
        if (!File.Exists(Journal) && EtcdDirectory.Objection(path) is { } why)
            throw new NodeFailedException($"The data directory {why}.");
        string[] files = [Journal, Store];
        if (files.FirstOrDefault(f => new FileInfo(f).LinkTarget is not null) is { } link)
            throw new NodeFailedException(
                $"{link} is a symbolic link, which would separate the file from the files that belong with it; "
                + "link the whole data directory instead");
        if (files.Append(IdentityFile).FirstOrDefault(Directory.Exists) is { } other)
            throw new NodeFailedException(
                $"{other} is a directory, but the node needs this name for a file; move the directory away");
    }

    /// <summary>For a directory without an identity.</summary>
    public void RefuseLeftovers()
    {
        var hasJournal = JournalFile.Files(Journal).Any();
        if (hasJournal && File.Exists(Path.Combine(path, Backup.Unfinished, Identity.FileName)))
            throw new NodeFailedException(
                $"{IdentityFile} is missing because a restore or rescue into {path} did not finish; empty the "
                + "directory and try again");
        if (!hasJournal && File.Exists(Store))
            throw new NodeFailedException(
                $"{Store} exists, but {IdentityFile} and the journal are missing. To start over from the other "
                + $"nodes, delete it. If they have no data either, {DirectoryRemedies.Of(Store).Rescue} creates a "
                + "new cluster from it");
    }

    /// <summary>This node's identity; null if the file is damaged.</summary>
    public Identity? ReadIdentity()
    {
        var text = File.ReadAllText(IdentityFile);
        if (Identity.IsNewer(text))
            throw new NodeFailedException(
                $"{IdentityFile} was written by a newer version of RecoverKV. {JournalFile.HowToStartOver(Journal)}");
        return Identity.Parse(text) is { } identity ? RequireOwn(identity) : null;
    }

    public Identity RequireOwn(Identity identity) => identity.Member.Node == node
        ? identity
        : throw new NodeFailedException(
            $"The data directory {path} belongs to node {identity.Member.Node}, not to {node}. Each node needs its "
            + "own data directory.");

    public void RequireJournal()
    {
        if (!File.Exists(Journal)) throw Damage($"{Journal} is missing, although node {node} had a journal");
    }

    private DamagedDataException Damage(string what) => new(what, JournalFile.HowToStartOver(Journal), null);
}
