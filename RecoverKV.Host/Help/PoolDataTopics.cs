namespace RecoverKV.Host.Help;

/// <summary>The long help texts of the commands that back up, restore and purge key spaces.</summary>
internal static class PoolDataTopics
{
    public static HelpTopic? Of(string path) => path switch
    {
        "pool backup" => new(
            """
            Writes NAME.rkv for each key space, and verifies it. It needs the role root in the default space, and no
            rights in the others. A space that is unavailable is named and left out, and the exit code is then 1.
            """,
            "recoverkv pool backup monday",
            "recoverkv verify monday"),
        "pool restore" => new(
            """
            Writes complete data directories, with the settings and users of each key space. It needs no running
            cluster, and never overwrites data. Revisions and leases continue as after `restore`.

            --time applies to all spaces. --cluster, --revision and --uid apply only to the default space, which has
            the catalogue.

            A space that is missing, damaged or newer than the catalogue is named and left out. The exit code is then
            1, and the pool can be started.
            """,
            "recoverkv pool restore s3://backups/kv drill --nodes node1 --time 1h",
            "recoverkv pool restore monday out --nodes a@db1:4051 --spares b@db2:4051"),
        "space restore" => new(
            """
            If the name has several clusters in an archive, the pool's records select one, or the command lists them.
            With --replace, the old data is kept for `space undo`, and the space keeps its present users. On a terminal,
            the command asks before another store's data replaces the space.
            """,
            "recoverkv space restore team-a s3://backups/kv --replace --time 10m",
            "recoverkv space restore copy monday --space team-a --quota 2GiB"),
        "archive purge" => new(
            """
            Asks the running pool, as its root, and deletes the cluster that this pool records as deleted. If the name
            has several, or is in use, select one with --cluster.

            A cluster from before a restore of the pool, also one of the default space, needs --cluster and --force.
            Make sure that its pool is gone: an idle pool cannot be told from a lost one.
            """,
            "recoverkv archive purge s3://backups/kv --space team-a --confirm team-a"),
        _ => null,
    };
}
