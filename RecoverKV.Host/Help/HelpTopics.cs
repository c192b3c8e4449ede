namespace RecoverKV.Host.Help;

/// <summary>A heading in the list of commands, and the names of the commands under it.</summary>
internal sealed record CommandGroup(string Title, params string[] Commands);

/// <summary>What a command's own help page adds to its one-line summary.</summary>
/// <param name="Details">Paragraphs separated by empty lines. An indented paragraph is printed as written.</param>
/// <param name="Examples">Command lines for a POSIX shell.</param>
internal sealed record HelpTopic(string Details, params string[] Examples);

/// <summary>The long help texts. They are kept apart from the commands so that only <c>--help</c> loads them.</summary>
internal static class HelpTopics
{
    /// <summary>The first paragraph of the program's help.</summary>
    public const string Introduction =
        "RecoverKV is a strongly consistent, replicated key-value store with watches, leases, locks and transactions. "
        + "One node, the sequencer (leader), orders all writes, and the cluster stays available while a majority of "
        + "its nodes is up.";

    /// <summary>The note on the pages of commands that take a duration.</summary>
    public const string Durations = "A DURATION is a number of seconds, or has units: 500ms, 30s, 5m, 1h30m, 7d.";

    /// <summary>All top-level commands, in the order in which they are listed.</summary>
    public static IReadOnlyList<CommandGroup> Groups =>
    [
        new("Run a cluster", "up", "init", "node", "certs"),
        new("Read and write keys", "put", "get", "delete", "scan", "cas", "incr", "txn", "shell"),
        new("See and take back changes", "history", "revert"),
        new("Keep settings in files", "diff", "apply"),
        new("Coordinate", "watch", "lease", "lock", "elect"),
        new("Import and export", "load", "dump", "import", "export"),
        new("Operate and recover", "status", "checkpoint", "compact", "backup", "verify", "archive", "restore", "rescue"),
        new("Change a running cluster", "member", "sequencer", "limits"),
        new("Serve many tenants", "space", "pool"),
        new("Control access", "user", "role", "auth"),
        new("Test and benchmark", "bench", "check", "stop", "partition"),
        new("Get help", "help", "completion"),
    ];

    /// <summary>The examples in the program's help.</summary>
    public static IReadOnlyList<string> Examples =>
    [
        "recoverkv up                      # start three nodes; leave this running",
        "recoverkv put greeting hello      # in another terminal",
        "recoverkv get greeting",
        "recoverkv status",
    ];

    /// <summary>The topic of a command, such as "get" or "lease grant"; null if it has none.</summary>
    public static HelpTopic? Of(string command) => command switch
    {
        "up" => new(
            """
            Starts one process per node on this machine, shows their state, and restarts any node that exits. The
            cluster runs until you press Ctrl-C, and its data is kept for the next run. With the default ports, the
            other commands find it without options, and the nodes serve a web console, metrics, etcd's API
            (docs/use/etcd.md) and the remote actor API (docs/use/actors.md) at the addresses that are printed.

            Each node logs to node.log in its data directory. To deploy on several machines, use `init`. For tests,
            `--port 0 --json` starts a temporary cluster on free ports and prints its addresses (docs/use/embedding.md).

            SIGTERM and SIGHUP also stop the cluster gracefully, but under nohup SIGHUP is ignored. A node that has not
            responded for 60 s is killed and restarted. If the default port of an optional API is in use, `up` runs
            without it; any other port must be free. A spare starts in every later run until its directory is deleted.

            `member add` and `member remove` start and stop the nodes named node1 to node99 on 127.0.0.1 or localhost.
            After the first change, DIR/up.members records the nodes, so later runs ignore --nodes and refuse another
            --port.
            """,
            "recoverkv up",
            "recoverkv up --nodes 5 --data /tmp/demo --fresh",
            "recoverkv up --nodes 1 --port 0 --json --set recoverkv.durability=os"),
        "node" => new(
            """
            Runs in the foreground and logs to standard error. SIGTERM, SIGINT or SIGHUP shuts the node down gracefully.
            The settings are described in docs/reference/configuration.md.

            Run --check as the service's user, with its environment. It asks a running node for the size of its data.
            For a stopped node it loads one key space at a time, which takes about as long as a start. On Windows, it
            does not check the ACLs for writing.
            """,
            "recoverkv node --config node1.conf",
            "recoverkv node --config node1.conf --check",
            "recoverkv node --config node1.conf --set recoverkv.data=/var/lib/recoverkv"),
        "init" => new(
            """
            For a new DIR, writes a CA, a bundle for each node, the administrator's profile and a job for Prometheus.
            A bundle has the node's configuration, its certificate, and install.sh, which installs and starts the node.
            The cluster uses TLS, serves etcd's API and metrics, and starts with authentication enabled.

            For an existing DIR, writes the bundles of further nodes, which join the running cluster. They get the
            --set options of the first run too. A node that DIR has already gets a new certificate. Without any NODE,
            all certificates are renewed. See docs/operate/deploy.md.
            """,
            "recoverkv init cluster a@10.0.0.1 b@10.0.0.2 c@10.0.0.3 --make-default",
            "recoverkv init cluster d@10.0.0.4 --spare",
            "recoverkv init cluster e@10.1.0.1 --observer --zone west"),
        "certs" => new(
            """
            Writes NAME.pem and NAME.key for each node and client, for use with the recoverkv.tls settings and with
            --cert and --key. The CA is authority.pem and authority.key; it is created if DIR has none. Existing node
            and client certificates of the same name are replaced.

            Without --node and --client, creates certificates for node1, node2 and node3 on localhost, and for a client
            named "client".
            """,
            "recoverkv certs tls",
            "recoverkv certs tls --node a@10.0.0.1 --node b@10.0.0.2 --node c@10.0.0.3",
            "recoverkv certs tls --client billing --days 90"),
        "put" => new(
            """
            Prints the uid of the write (its position in the cluster's log). With --previous, a line that starts with
            "old" has the previous value if there was one. Standard error shows the `revert` that takes the put back.

            A put without --ttl, --lease or --keep-lease makes the key permanent.
            """,
            "recoverkv put greeting hello",
            "recoverkv put service/web1 10.0.0.7:80 --ttl 30s",
            "recoverkv put config/app --file app.json"),
        "get" => new(
            """
            Prints the value followed by a newline, or exits with code 1 if the key does not exist. Reads are
            linearizable by default: they see every write that has been acknowledged. On a terminal, control characters
            are shown as escapes such as \x1b; pipes and files get the exact bytes.

            Every write that changes something creates a new revision. Recent revisions stay readable; see `compact`.
            """,
            "recoverkv get greeting",
            "recoverkv get --prefix config/",
            "recoverkv get greeting --revision 18"),
        "delete" => new(
            """
            Prints the uid of the write; with --prefix, the number of deleted keys. Exits with code 1 if there was
            nothing to delete. An empty prefix is refused: use --all-keys in its place.

            Standard error shows the `revert` that takes the delete back. --dry-run says whether that would be possible.
            """,
            "recoverkv delete greeting",
            "recoverkv delete --prefix sessions/"),
        "history" => new(
            """
            Prints one line per revision, newest first: its number, time and user, and what it did to these keys.
            Deleted keys are included. Standard error says how far back the history reaches. Exits with code 1 if it
            has no change of these keys.

            At a terminal, a long run of one user's revisions is one line, FIRST..LAST, which `revert --revision`
            accepts. With --from, no cluster is needed.
            """,
            "recoverkv history config/app --diff",
            "recoverkv history config/ --prefix --since 2h --by alice",
            "recoverkv history config/ --prefix --from s3://backups/kv"),
        "revert" => new(
            """
            Writes the old values as new revisions, and deletes the keys that did not exist then. Watchers see these
            writes, and another revert takes them back. A large revert is not atomic; if it is interrupted, run the same
            command again.

            It never overwrites a write that races with it, and skips keys that had or have a lease or TTL. Without
            --prefix, it does restore a KEY that was permanent, as after a mistaken `put --ttl`. It lists the keys that
            it skips, and exits with code 1 if one of them has changed. See docs/operate/recovery.md.

            On a terminal, it asks before it overwrites or deletes more than 10 keys.
            """,
            "recoverkv revert config/ --prefix --revision 42..57",
            "recoverkv revert config/ --prefix --to-time 10m --dry-run",
            "recoverkv revert config/app --to-revision 17 --from s3://backups/kv"),
        "diff" => new(
            """
            Prints each key that `apply` would create, change or delete. In a terminal, or with --show-values, it adds a
            diff of the value. Standard error has the revision for `apply --if-revision`. Exits with code 0 if nothing
            differs, and with 1 if something does.

            SOURCE is nested JSON or YAML, a .env file, a directory with a file for each key, or a dump. Its extension
            or --format says which. Several sources are merged as in .NET. See docs/use/settings.md.
            """,
            "recoverkv diff appsettings.json --prefix config/app --prune",
            "recoverkv diff data.tsv --prefix config/app --json --show-values"),
        "apply" => new(
            """
            Checks the whole source, and then writes only the keys that differ, as `diff` shows them. Up to 1,024 keys
            are one revision if they fit in one request. If a larger change is interrupted, run the same command again.
            Even without --prune, it deletes what the settings replace, such as the rest of a shortened array.

            It never overwrites a write that races with it, or a key with a lease or TTL. It then exits with code 1, as
            it does if --if-revision refuses.
            """,
            "recoverkv apply appsettings.json --prefix app --prune --if-revision 42",
            "recoverkv apply data.tsv --source-prefix test/ --prefix live --dry-run"),
        "scan" => new(
            """
            Prints one record per key, sorted by the bytes of the key. Select the keys with a prefix, or with --from and
            --to. All records show one revision.

            A pipe or file gets only what `load` reads back exactly, or the exit code is 2. As tsv and csv cannot show a
            lease, keys with a lease or TTL need --json or --include-leased there.
            """,
            "recoverkv scan config/",
            "recoverkv scan --from a --to m --limit 100 --keys-only",
            "recoverkv scan users/ --count-only"),
        "cas" => new(
            """
            The condition is either --uid or --absent. If it holds, writes the value and prints the uid of the write.
            Otherwise writes nothing and exits with code 1.
            """,
            "recoverkv cas owner worker1 --absent",
            "recoverkv cas greeting bye --uid 42"),
        "incr" => new(
            """
            Prints the new value. A key that does not exist counts as 0.

            The exit code is 3 if the value is not a decimal 64-bit integer, or if the sum overflows.
            """,
            "recoverkv incr visits",
            "recoverkv incr stock/apples --by -3"),
        "txn" => new(
            """
            The input has the format of `etcdctl txn`: three sections, each of which ends with an empty line.

              1. Comparisons of create, mod, ver, value or lease, such as mod("key") = "3".
              2. The requests to run if all comparisons are true.
              3. The requests to run otherwise.

            The requests are put KEY VALUE, get KEY and delete KEY, with options such as --prefix. The transaction is
            atomic. The command prints SUCCESS or FAILURE and then the responses; FAILURE means exit code 1.

            The operators are =, !=, < and >. A line that starts with # is a comment. The full syntax of the requests
            is:

              put KEY (VALUE | --ignore-value) [--previous]
                  [--lease ID | --ttl DURATION | --keep-lease]
              get KEY [RANGE_END | --prefix | --from-key] [--limit N] [--revision N]
                  [--keys-only] [--count-only] [--order ASCEND|DESCEND]
                  [--sort-by KEY|VERSION|CREATE|MODIFY|VALUE]
              delete KEY [RANGE_END | --prefix | --from-key] [--previous]

            In get and delete, --all-keys takes the place of an empty prefix, which is refused.

            Nothing is applied if the input ends before the third empty line, or if anything but comments follows it. If
            a pipe is still open 1 s after the transaction, the command warns, stops reading and runs it.
            """,
            "printf 'ver(\"k\") = \"0\"\\n\\nput k first\\n\\nget k\\n\\n' | recoverkv txn"),
        "shell" => new(
            """
            Opens a prompt with line editing and history. Type "help" for the available commands. If standard input is
            not a terminal, runs one command per line. The exit code is that of the last command that failed, or 0.

            Quote arguments as 'literal' or "with \n escapes". The history is kept in ~/.local/share/recoverkv/history,
            without the lines that may contain a password.
            """,
            "recoverkv shell",
            "printf 'put a 1\\nget a\\n' | recoverkv shell"),
        "watch" => new(
            """
            Prints one line per change until you press Ctrl-C. Each change is reported once, in revision order. If a
            node fails, the watch resumes on another one.

            A program runs for one event at a time. If it fails, the command exits with code 3 and reports the revision
            to resume from.
            """,
            "recoverkv watch config/",
            "recoverkv watch --only config/app --revision 18 --format ndjson",
            "recoverkv watch config/ -- ./reload.sh"),
        "lease" => new(
            """
            A lease has a time to live (TTL) and expires unless it is renewed. Attach keys to it with `put --lease ID`.
            They are deleted when the lease expires or is revoked. Lease IDs are printed in decimal. 0x10 and
            etcdctl's 16 hexadecimal digits are accepted too.
            """,
            "recoverkv lease grant 30s --id 7",
            "recoverkv put service/web1 10.0.0.7:80 --lease 7",
            "recoverkv lease keep-alive 7"),
        "lease grant" => new(
            """
            The lease expires after DURATION unless it is renewed with `lease keep-alive`.
            """,
            "recoverkv lease grant 30s"),
        "lease revoke" => new(
            """
            Exits with code 1 if the lease does not exist.
            """,
            "recoverkv lease revoke 7"),
        "lease keep-alive" => new(
            """
            Renews the lease periodically until you press Ctrl-C. Exits with code 1 if the lease has expired or was
            revoked.
            """,
            "recoverkv lease keep-alive 7",
            "recoverkv lease keep-alive 7 --once"),
        "lease list" => new(
            """
            Prints one line per lease: its ID, its TTL and the time left, in seconds.
            """,
            "recoverkv lease list"),
        "lease show" => new(
            """
            Prints the lease's ID, its TTL and the time left, in seconds. Exits with code 1 if the lease does not exist.
            """,
            "recoverkv lease show 7 --keys"),
        "lock" => new(
            """
            Waits for the lock, runs PROGRAM, releases the lock and exits with the program's exit code. Clients get the
            lock in the order in which they request it. Without a program, prints the fencing token and the lock's key,
            and holds the lock until you press Ctrl-C.

            If the lock is lost, or its lease cannot be renewed and is about to expire, the program and its children
            receive SIGTERM, then SIGKILL after a tenth of --ttl; Windows kills them at once. A paused process can
            outlast its lease, so protect external resources with the fencing token. A signal that ends this command
            stops the program first, and even kill -9 does not leave it running.

            After such a signal, or one that ends the program, the lock is released when all children have exited. A
            second signal other than SIGHUP kills them. Ctrl-C reaches the program from the terminal, and the program
            decides whether to exit. If it exits by itself, its background processes keep running.
            """,
            "recoverkv lock nightly -- ./job.sh",
            "recoverkv lock nightly --wait 0 --ttl 30s -- ./job.sh"),
        "elect" => new(
            """
            Elects a leader among your own processes; this is unrelated to the cluster's sequencer. Candidates become
            leader in the order in which they campaign.

            Waits to become the leader, runs PROGRAM, resigns and exits with the program's exit code. Without a program,
            prints the fencing token and the candidate's key, and leads until you press Ctrl-C. If leadership is lost,
            the program is stopped as described for `lock`.
            """,
            "recoverkv elect scheduler 10.0.0.7:80 -- ./scheduler",
            "recoverkv elect scheduler --observe"),
        "load" => new(
            """
            Writes each record as a separate put, so the import is not atomic, but it can be run again after a failure.
            If a key occurs more than once, the last record wins. Invalid lines are reported and skipped, and the exit
            code is then 2. Standard error shows the `revert` that takes the load back.

            The format, gzip, a byte order mark, line endings, the delimiter and a header or title are detected from the
            first MiB and reported on standard error. An ambiguous or foreign input stores nothing, and the message
            names the option that decides it.

            A header names a key column (key, name, id, ...) and a value column (value, val, ...); other columns are
            ignored. Text that is not Unicode is stored unchanged, but needs --encoding if its lines end with CRLF or
            CR. Damage after the first MiB, such as truncated gzip, stops the load; the records before it stay stored.
            """,
            "recoverkv load data.tsv",
            "etcdctl get --prefix / -w json | recoverkv load - --dry-run",
            "find /usr -type f -printf '%p\\t%s\\n' | recoverkv load -"),
        "dump" => new(
            """
            Writes the records sorted by key, in a format that `load` reads. All records show one revision, and only its
            owner can read the file. Records that the format cannot represent are reported and skipped, and the exit
            code is then 2. Keys with a lease or TTL, such as those of locks, are left out and counted. For disaster
            recovery, use `backup`.

            With --from, no cluster is needed. The keys come from a backup, from the data directory of a stopped node,
            or from an archive as they were at any point.
            """,
            "recoverkv dump data.ndjson",
            "recoverkv dump --format csv",
            "recoverkv dump undo.ndjson --from s3://backups/kv --time 10m --prefix app/"),
        "status" => new(
            """
            Prints one line per node. The mode is one of:

              ALIVE     In sync and serving requests.
              READY     In sync, but without a sequencer (leader) that a majority follows.
              SERVING   Healthy, and serving from outside the in-sync set.
              STARTING  Reading its data, or without data yet.
              JOINING   Added to the cluster, and catching up.
              SPARE     Healthy, and waiting to replace a member.
              WAITING   Waiting to be added to a cluster.
              REMOVED   Removed from the cluster.
              ZOMBIE    Running, but neither in sync nor serving.
              PENDING   Expected by the cluster, but not heard from yet.
              DEAD      Not running or not reachable.

            With --json, the modes from SERVING to REMOVED are ZOMBIE, and PENDING is DEAD.

            The epoch is the sequencer's term. A uid is a position in the log of writes: "uid" shows how far the node's
            log reaches, and "gap" how many writes the node is missing.

            Notes below the table show a node's progress or problem. A second table shows the pool, with any spares. The
            output leaves out columns to fit a width of 80; --json has all fields.

            The last lines give the health of all nodes and key spaces, with the reasons. The exit code does not depend
            on it.
            """,
            "recoverkv status",
            "recoverkv status --json",
            "recoverkv status node2"),
        "member" => new(
            """
            A new node is a learner at first: it copies the data and does not vote. The cluster promotes it to a member
            when it has caught up. The cluster keeps serving requests during a change, and refuses one that could cost
            the quorum. Every change is safe to repeat. The procedures are in docs/operate/members.md.

            --wait has no time limit, and interrupting it does not undo the change.
            """,
            "recoverkv member list",
            "recoverkv member add node4 10.0.0.4:4051 --wait",
            "recoverkv member remove node2"),
        "member list" => new(
            """
            Prints one line per node, with its role (member, learner or observer) and whether it is in-sync. The list
            comes from the sequencer. With --stale it comes from any node, so it is available without a quorum.
            """,
            "recoverkv member list",
            "recoverkv member list --json"),
        "member add" => new(
            """
            Adds a learner and prints the command that starts it. The node may be started before or after. A learner
            does not count toward the quorum, so a mistyped address does no harm: correct it with `member update`.

            With --observer, the node serves clients but never votes, and no write waits for it. Use that for a read
            replica, or for a copy in another region.
            """,
            "recoverkv member add node4 10.0.0.4:4051",
            "recoverkv member add node5 db5.example.com:4051 --wait",
            "recoverkv member add replica1 10.1.0.1:4051 --observer"),
        "member promote" => new(
            """
            The observer becomes a learner, and then a member as soon as it has caught up. It serves no clients in
            between. For a member or a learner, the command changes nothing.
            """,
            "recoverkv member promote replica1 --wait"),
        "member remove" => new(
            """
            The removal is refused if the in-sync members that remain would not be a majority. A sequencer hands over
            first. The removed node keeps running and keeps its data until you stop it. If the cluster has no such node,
            the command says so and exits with code 0.
            """,
            "recoverkv member remove node2"),
        "member replace" => new(
            """
            Adds NEW as a learner and prints the command that starts it. When it has caught up, the cluster promotes it
            and removes OLD in one step. OLD may be running or lost. To cancel, remove NEW.
            """,
            "recoverkv member replace node2 node4 10.0.0.4:4051 --wait"),
        "member update" => new(
            """
            The change is refused while the node is in-sync at its old address, because a wrong address would cut it
            off. Stop the node, or restart it at the new address, first.
            """,
            "recoverkv member update node2 10.0.1.2:4051"),
        "sequencer" => new(
            """
            The sequencer orders all writes. The members elect one by themselves, and a sequencer that is stopped or
            removed hands over first, so you move it only to choose its location.
            """,
            "recoverkv sequencer move node2"),
        "sequencer move" => new(
            """
            Returns when NODE has taken over. Writes pause briefly, and none fails.
            """,
            "recoverkv sequencer move node2"),
        "limits" => new(
            """
            The limits belong to the cluster, and a node that joins learns them. See docs/reference/limits.md.
            """,
            "recoverkv limits show",
            "recoverkv limits raise --max-value 2000KiB"),
        "limits show" => new(
            """
            Prints the size limit of keys and that of values.
            """,
            "recoverkv limits show"),
        "limits raise" => new(
            """
            The new limits apply at once, without a restart, and cannot be lowered again. A key can have up to 64 KiB,
            and a value a little less than half of recoverkv.frame-size.
            """,
            "recoverkv limits raise --max-key 64KiB --max-value 1536KiB"),
        "user" => new(
            """
            A user logs in with a password (--user), or with a client certificate whose common name is the user's name.
            Its roles say what it may do. Users have no effect until `auth enable`. See docs/operate/security.md.
            """,
            "recoverkv user add alice",
            "recoverkv user grant-role alice shop",
            "recoverkv user list --user root"),
        "user add" => new(
            """
            Asks for the password twice. If standard input is not a terminal, the password is its next line. A password
            is never an argument, because other users of the machine could see it.
            """,
            "recoverkv user add alice",
            "recoverkv user add billing --no-password --role shop",
            "recoverkv user add shop --new-password-file shop.password"),
        "user delete" => new(
            """
            The user's open connections and watches lose their access. Its keys and leases remain.
            """,
            "recoverkv user delete alice"),
        "user show" => new(
            """
            A user may show itself. Showing another user needs the role root.
            """,
            "recoverkv user show alice --detail"),
        "user list" => new(
            """
            Prints one name per line.
            """,
            "recoverkv user list"),
        "user passwd" => new(
            """
            Reads the new password as `user add` does. Clients that logged in with the old password lose their access.
            Only a user with the role root may change passwords.
            """,
            "recoverkv user passwd alice --user root"),
        "user grant-role" => new(
            """
            The role must exist, unless it is root, which may do everything.
            """,
            "recoverkv user grant-role alice shop"),
        "user revoke-role" => new(
            """
            Watches that depend on the role end.
            """,
            "recoverkv user revoke-role alice shop"),
        "role" => new(
            """
            A role may read or write keys, prefixes and ranges. A user may do what any of its roles allows, and nothing
            else. The role root may do everything, including administration. See docs/operate/security.md.
            """,
            "recoverkv role add shop",
            "recoverkv role grant-permission shop readwrite shop/ --prefix"),
        "role add" => new(
            """
            A new role has no permissions.
            """,
            "recoverkv role add shop"),
        "role delete" => new(
            """
            Watches that depend on the role end.
            """,
            "recoverkv role delete shop"),
        "role show" => new(
            """
            Prints one line per permission. A user may show its own roles.
            """,
            "recoverkv role show shop"),
        "role list" => new(
            """
            Prints one name per line.
            """,
            "recoverkv role list"),
        "role grant-permission" => new(
            """
            If the role already has a permission on exactly these keys, the new one replaces it.
            """,
            "recoverkv role grant-permission shop readwrite shop/ --prefix",
            "recoverkv role grant-permission shop read config/color",
            "recoverkv role grant-permission audit read --all-keys"),
        "role revoke-permission" => new(
            """
            Name the keys exactly as they were granted. Watches that depend on the permission end.
            """,
            "recoverkv role revoke-permission shop shop/ --prefix"),
        "auth" => new(
            """
            Authentication is off in a new cluster, unless `init` has set it up. Whoever can connect may then do
            everything. To turn it on, add the user root and then run `auth enable`. See docs/operate/security.md.
            """,
            "recoverkv user add root",
            "recoverkv auth enable",
            "recoverkv auth disable --user root"),
        "auth enable" => new(
            """
            The user root must exist, and is granted the role root if it lacks it. Afterwards, only status and the
            member list are available without a user. The command refuses to lock you out: the user of your login or
            client certificate must have the role root. If you have neither, such a user must have a password.

            The default space refuses while another key space has no authentication. Enable it there first.
            """,
            "recoverkv auth enable"),
        "auth disable" => new(
            """
            Users and roles are kept, and apply again after `auth enable`.
            """,
            "recoverkv auth disable --user root"),
        "auth status" => new(
            """
            Needs no user.
            """,
            "recoverkv auth status"),
        "auth reset-root" => new(
            """
            Use this when the password of root is lost. Stop one node, run this command as the owner of its data
            directory, or as root on Linux, and start the node again. When the cluster has a quorum, the node sets the
            password, creates the user root if necessary and grants it the role root. The new password is read as for
            `user add`.
            """,
            "recoverkv auth reset-root --data data/node1"),
        "checkpoint" => new(
            """
            A checkpoint is a snapshot of a node's state on disk. On restart, the node replays only the part of its
            journal that follows the checkpoint. Nodes also write checkpoints automatically.
            """,
            "recoverkv checkpoint",
            "recoverkv checkpoint node2"),
        "compact" => new(
            """
            Every write that changes something creates a new revision, and nodes keep recent ones for `history`,
            `revert`, `get --revision`, `scan --revision` and `watch --revision`.

            After compaction, reads and watches at earlier revisions fail. Current values are not affected. Nodes also
            compact their history automatically; see the recoverkv.history settings.

            The command also erases the older history files, on a node that is away as soon as it returns.
            `etcdctl compact` does so too, even if it reports that the revision is already compacted.

            A value is compacted only if a revision below REVISION has overwritten or deleted it.
            No later backup has what was compacted, but its bytes stay on the nodes' disks for a while. With --erase,
            every member and observer of the key space rewrites its checkpoint and its journal. The command names each
            node that did not, and exits with code 3; repeat it with the same revision. It does not touch backups, the
            archive, quarantined or retired files, or freed disk blocks.
            """,
            "recoverkv compact 1000",
            "recoverkv compact 1000 --erase"),
        "backup" => new(
            """
            The backup is a point-in-time snapshot that contains every write acknowledged before the command started.
            The cluster keeps serving requests. FILE appears only once it is complete. See also `verify` and `restore`.

            It has one key space. If the pool has others and --space is not given, the command writes the default
            space, names the others, and exits with code 1. `pool backup` saves all.

            With - as FILE, the backup passes through $TMPDIR to standard output: `recoverkv backup - | gzip`.
            """,
            "recoverkv backup monday.rkv",
            "recoverkv backup monday.rkv --node node2"),
        "verify" => new(
            """
            Reads the whole file, verifies its checksums and prints a summary. Exits with code 3 if the file is damaged
            or incomplete. Does not need a running cluster. A directory from `pool backup` must have a good file for
            each key space.

            In the data directory of a stopped node, it checks the checkpoint and the journal of each key space, and
            changes nothing. A running node checks its own files.
            """,
            "recoverkv verify monday.rkv",
            "recoverkv verify /var/lib/recoverkv"),
        "restore" => new(
            """
            Start the new cluster with `up --data DIR`, or copy each node's directory to its machine. The cluster has a
            new ID, so clients of the old cluster must reconnect. Existing data is never overwritten.

            Revisions, uids and fencing tokens continue above all that clients can have seen, and earlier leases expire.
            A snapshot of etcd keeps both. An earlier point of an archive gets its latest users.

            It restores one key space, which --space selects from an archive; `pool restore` restores all. With
            --into-space, the data becomes a new key space of a running pool, as with `space restore`.
            """,
            "recoverkv restore monday.rkv drill --nodes node1 --bump-revision 0",
            "recoverkv restore monday.rkv restored --nodes a@db1:4051,b@db2:4051",
            "recoverkv restore s3://backups/kv restored --key-file archive.keys --time 1h"),
        "archive" => new(
            """
            With the setting recoverkv.archive.url, a cluster uploads snapshots and its log to S3 or to a directory.
            `restore` and `dump --from` read any point of it. Only `archive purge` needs a running cluster.
            """,
            "recoverkv archive list s3://backups/kv"),
        "archive list" => new(
            """
            Prints the ranges of each cluster in the archive. It reads only the names of the objects, so it needs no
            key, and finds no damage within an object or a snapshot. `archive verify` does.
            """,
            "recoverkv archive list s3://backups/kv --s3-endpoint https://s3.example.com"),
        "archive verify" => new(
            """
            Loads a snapshot into memory, replays the log after it, and compares the digests that the cluster recorded.
            It names each bad object and each hole, and the exit code is then 3. Without --space, it checks all spaces.
            """,
            "recoverkv archive verify s3://backups/kv --key-file archive.keys",
            "recoverkv archive verify s3://backups/kv --space team-a"),
        "archive keygen" => new(
            """
            The first key of the file encrypts, and the others still decrypt. Give all nodes the same file, as
            recoverkv.archive.key-file. Without the key, nothing can be restored.
            """,
            "recoverkv archive keygen archive.keys",
            "recoverkv archive keygen archive.keys --rotate"),
        "import" => new(
            """
            Copies all keys at one revision, with their revisions, versions and leases, and compares the copy with etcd.
            The new cluster continues above etcd's revision. Stop etcd's writers first: later writes are not copied.

            Authentication stays as it is in etcd. Only the user of --user keeps its password; set the others with
            `user passwd`, or root's with `auth reset-root`. `restore` reads a snapshot of etcd, which has them all.

            Start the new cluster with `up --data DIR`, or copy each node's directory to its machine. Existing data is
            never overwritten. To read a file into a running cluster, use `load`.

            With --into-space, the copy becomes a new key space of a running pool. --contact, --profile and the options
            that begin with --pool- apply to that pool.

            A failure leaves no data directory behind. If the process is killed, import.partial stays in DIR until the
            next import.
            """,
            "recoverkv import --etcd 10.0.0.1:2379",
            "recoverkv import --etcd 10.0.0.1:2379 imported --nodes a,b,c",
            "recoverkv import --etcd etcd1 --cacert ca.crt --cert me.crt --key me.key"),
        "export" => new(
            """
            `etcdutl snapshot restore` makes an etcd of the file, with the same keys, revisions, key history, leases,
            users and roles. Whatever cannot carry over is listed as a warning. Stop the writers first: later writes
            are not in the file. Without --space, it exits with code 1 if the pool has further key spaces.

            etcd cannot check passwords that were set in RecoverKV, but authentication stays enabled. Use
            --root-password-file, and then set the other passwords with `etcdctl user passwd`.
            """,
            "recoverkv export --etcd-snapshot etcd.db",
            "recoverkv export --etcd-snapshot etcd.db --from monday.rkv"),
        "rescue" => new(
            """
            Use this when a majority of the nodes have lost their data. Stop all nodes and pass every data directory
            that is left. The command builds a new cluster from the best one and reports which writes may be missing.

            Start the new cluster with `up --data OUT`, or copy each node's directory to its machine. Read
            docs/operate/recovery.md first.
            """,
            "recoverkv rescue rescued data/node3 data/node1/damaged-*",
            "recoverkv rescue rescued data/node3 --nodes node1"),
        "bench" => new(
            """
            By default, a benchmark starts a temporary three-node cluster. With --contact or RECOVERKV_CONTACT it uses a
            running cluster instead, and leaves keys under bench/ and warm-/ there.

            Every benchmark verifies the acknowledged writes. The exit code is 1 if any is missing or wrong, and 3 if
            requests failed.
            """,
            "recoverkv bench multi",
            "recoverkv bench mixed --reads 0.5 --html report.html"),
        "bench simple" => new(
            """
            Writes each key once and then reads it back, one request at a time. This shows the latency of an otherwise
            idle cluster.
            """,
            "recoverkv bench simple --count 5000"),
        "bench multi" => new(
            """
            Writes each key once and then reads it back. This shows throughput and, with --kill, the pause that a node
            failure causes.
            """,
            "recoverkv bench multi --callers 64",
            "recoverkv bench multi --kill sequencer"),
        "bench mixed" => new(
            """
            Writes all keys, then reads and overwrites them at random, and checks that no read is stale.
            """,
            "recoverkv bench mixed --reads 0.5 --duration 30",
            "recoverkv bench mixed --rate 20000 --json -"),
        "bench counter" => new(
            """
            All callers increment the same key. Checks that no increment is lost or applied twice.
            """,
            "recoverkv bench counter --count 100000"),
        "bench watch" => new(
            """
            Writes at a fixed rate to many watched prefixes. Reports event latency and checks that each event arrives
            once and in order.
            """,
            "recoverkv bench watch --watches 100 --rate 5000"),
        "bench recovery" => new(
            """
            Writes keys, kills a node with SIGKILL, writes more keys and restarts the node. Reports the time for process
            start, journal replay and catch-up. Always uses a temporary cluster.
            """,
            "recoverkv bench recovery",
            "recoverkv bench recovery --all --count 1000000"),
        "check" => new(
            """
            Runs the scenarios that clients of the original RecoverKV rely on: writes, reads, durability, recovery and
            partitions. By default it uses the gRPC endpoint of `up`. Exits with code 1 if a check fails.

            This command stops nodes and leaves test keys behind. Do not run it against a production cluster.
            """,
            "recoverkv check",
            "recoverkv check --contact 127.0.0.1:4051"),
        "stop" => new(
            """
            The node must run with recoverkv.chaos = on (`up --chaos`). Under `up`, it is restarted automatically. To
            stop a node in production, send it SIGTERM.
            """,
            "recoverkv stop node2",
            "recoverkv stop node1 --unclean"),
        "partition" => new(
            """
            Simulates a network partition between NODE and the other nodes. The node must run with recoverkv.chaos = on
            (`up --chaos`).
            """,
            "recoverkv partition node1",
            "recoverkv partition node1 --reachable node2",
            "recoverkv partition node1 --off"),
        "help" => new(
            """
            Prints the same page as `COMMAND --help`. `recoverkv --help` lists the topics.
            """,
            "recoverkv help put",
            "recoverkv help lease grant",
            "recoverkv help exit-codes"),
        "completion" => new(
            """
            The script completes commands, options and the values of options. To load it in every shell, add this line
            to ~/.bashrc, or with "zsh" to ~/.zshrc after compinit:

              source <(recoverkv completion bash)
            """,
            "recoverkv completion bash > /etc/bash_completion.d/recoverkv",
            "recoverkv completion zsh > /usr/local/share/zsh/site-functions/_recoverkv"),
        var other => SpaceTopics.Of(other) ?? PoolDataTopics.Of(other),
    };
}
