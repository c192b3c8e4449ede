namespace RecoverKV.Host.Help;

/// <summary>The long help texts of <c>space</c> and <c>pool</c>.</summary>
internal static class SpaceTopics
{
    public static HelpTopic? Of(string path) => path switch
    {
        "space" => new(
            """
            A key space is an independent store on the nodes of the pool, with its own keys, revisions, leases, users
            and quota. Other commands use it with --space. These commands need the role root in the default space.
            """,
            "recoverkv space create team-a",
            "recoverkv put greeting hello --space team-a"),
        "space create" => new(
            """
            A name has 1 to 63 lower-case letters, digits and inner hyphens. The pool places the replicas in different
            zones, on the nodes with the most free memory. The command returns when the space accepts writes.
            """,
            "recoverkv space create team-a --quota 256MiB --admin alice",
            "recoverkv space create k8s-1 --etcd-port 23790"),
        "space list" => new(
            """
            The state is ready, creating, moving, degraded (a replica does not serve) or unavailable (there is no
            quorum). A * marks the sequencer.
            """,
            "recoverkv space list",
            "recoverkv space list --deleted"),
        "space show" => new(
            """
            `status --space NAME` has more about the replicas, and also works while the default space is down.
            """,
            "recoverkv space show team-a"),
        "space set" => new(
            """
            No restart is needed. Replicas are added and removed in the background. A quota below the present use keeps
            the data, and rejects writes that add more.
            """,
            "recoverkv space set team-a --quota 2GiB --rate-limit 5000"),
        "space move" => new(
            """
            The new replica catches up before the old one is removed, so revisions, leases and watches continue.
            """,
            "recoverkv space move team-a node1 node4"),
        "space delete" => new(
            """
            It first uploads the space's last writes to its archive, which stays, and warns if any are missing. The
            nodes keep the data for `space undo`, a day by default. With --erase and --cluster, it erases such data.
            """,
            "recoverkv space delete team-a --dry-run",
            "recoverkv space delete team-a --confirm team-a",
            "recoverkv space delete team-a --confirm team-a --erase --cluster 3f2a"),
        "space undo" => new(
            """
            Brings back a store from `space list --deleted`, with its settings and latest users. It gets a new cluster
            ID, so restart its clients. A space that has replaced it is kept in turn. If an unrelated space has the
            name, use --as.
            """,
            "recoverkv space undo team-a",
            "recoverkv space undo team-a --cluster 3f2a --as team-a-old"),
        "space rescue" => new(
            """
            For a space that has lost its quorum for good. The replica with the most writes on a running node becomes a
            new space with the same name and settings. Stop its other nodes first, and restart its clients afterwards.
            """,
            "recoverkv space rescue team-a --confirm team-a"),
        "pool" => new(
            """
            The pool consists of the members of the default space and the spares. To grow it, start another spare.
            """,
            "recoverkv pool list"),
        "pool list" => new(
            """
            A replica reserves the quota of its space, and 4MiB more. The last lines give the health, as in `status`.
            """,
            "recoverkv pool list"),
        "pool ok-to-stop" => new(
            """
            Exits with 0 if the nodes can be stopped together. Otherwise it exits with 1, and lists the spaces that
            would be left without a quorum or a copy, or are still copying their history files. It covers the default
            space too.
            """,
            "recoverkv pool ok-to-stop node1 node4"),
        "pool vacate" => new(
            """
            Run it before you switch spares off; `member remove` runs it by itself. A replica that no node can take
            stays, if its space keeps a quorum without it. The nodes then get no new replicas until they have left the
            pool or `pool undrain` is run.
            """,
            "recoverkv pool vacate spare1 spare2"),
        "pool adopt" => new(
            """
            A space is orphaned if its replicas have outlived their pool, as after a restore at new addresses. This
            needs a majority of them, and loses no write. The space gets a new cluster ID, so restart its clients.
            """,
            "recoverkv pool adopt",
            "recoverkv pool adopt team-a --as team-a-old"),
        "pool drain" => new(
            """
            The node gets no new replicas until `pool undrain`. Four spaces move at a time. It also works for a node
            that is down.
            """,
            "recoverkv pool drain node1 --dry-run",
            "recoverkv pool drain node1 --yes"),
        "pool undrain" => new(
            """
            This moves nothing. `pool rebalance` does.
            """,
            "recoverkv pool undrain node1"),
        "pool rebalance" => new(
            """
            Run it after adding a node. Four spaces move at a time.
            """,
            "recoverkv pool rebalance --dry-run",
            "recoverkv pool rebalance --yes"),
        _ => null,
    };
}
