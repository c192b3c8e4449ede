package main

import (
	"fmt"
	"strings"
	"syscall"
)

// row is a load that -rows can select. It gives the same figures, in the same order, for each store.
type row struct {
	name string
	// Drives a cluster through etcd's client.
	run func(*cluster) ([]figure, error)
	// Whether it runs on the store's one warm cluster. Otherwise each round gets a new cluster, which it may damage.
	shared bool
	// Takes the place of warmUp on that cluster.
	prepare func(*cluster) error
	// Whether a minimal store can run it.
	minimal bool
	// Whether the groups all and api leave it out.
	byName    bool
	etcdFlags string
	// In a native row, RecoverKV runs `recoverkv bench` with these arguments, and run is only for etcd.
	bench string
	read  func(report) []figure
}

// figure is one measurement of a line of the table.
type figure struct {
	name          string
	value         float64
	lowerIsBetter bool
	// What a call, an event or a page has cost the three nodes together.
	cost usage
	// Writes per fsync of a node; 0 if unknown.
	batch float64
}

// rows are all loads. Puts, gets and watches share one cluster of each store, of which one is idle while the other is
// measured. A single caller uses the nodes in turn. The less obvious rows measure:
//
//	start    puts in the first 4 s after a new cluster has a leader
//	idle     nodes with etcd's API, metrics and the pool on, after 12 s
//	join     a fourth node that copies a snapshot, for which etcd runs with --snapshot-count 1000
//	large    the same with 10,000,000 keys, and with 1 GB of 10 kB values
//	fault    the longest call during a fault, with a deadline of 15 s; etcd's calls of 7 s end with its own timeout
//	spaces   the recovery of 450 idle key spaces, which reserve 170 GiB of disk space
//	rolling  30 graceful restarts with TLS, a key space, watches, leases and locks
//	cost     puts before and after enabling authentication, or an encrypted archive in a directory
//	restore  the time and memory of a restore from such an archive
//	snapshot the export and import of a snapshot in etcd's format
//	bulk     the recovery of large values, with kubeadm's --snapshot-count
//	many     the same with small keys, which are put in transactions of 100
//	members  the longest call while a node joins or is removed, or the leader hands over
//	dense    the cold start of many key spaces with tenants, and the kill of one of their nodes
//	actor    what a killed node costs RecoverKV's cluster actor
//	calls    each load of loads.go through each interface, as calls-INTERFACE-LOAD
//	native   each store's own client; every key is written once, and then read back and compared
var rows = append([]row{
	{name: "start", run: firstPuts, minimal: true},
	calls("puts", "Puts/s", 256, 100),
	calls("puts", "Puts/s", 64, 100),
	calls("puts", "Puts/s", 16, 100),
	calls("puts", "Puts/s", 4, 100),
	calls("puts", "Puts/s", 1, 100),
	{name: "counts", run: putCounts, shared: true},
	calls("gets", "Gets/s", 256, 0),
	calls("gets", "Gets/s", 1, 0),
	calls("mixed", "90% gets and 10% puts per second", 256, 10),
	calls("mixed", "90% gets and 10% puts per second", 16, 10),
	{name: "watches", run: manyWatches, shared: true},
	{name: "idle", run: idle, minimal: true},
	join("1,000,000 keys", 1000000, 100),
	onlyAs("large-keys", join("10,000,000 keys", 10000000, 100)),
	onlyAs("large-values", join("1 GB of 10 kB values", 100000, 10000)),
	{name: "kubernetes-updates", run: kubernetesUpdates},
	{name: "kubernetes-lists", run: pagedLists},
	fault("stop-follower", "Graceful stop and start of a follower", aFollower, restartGracefully),
	fault("stop-leader", "Graceful stop and start of the leader", theLeader, restartGracefully),
	fault("kill-follower", "kill -9 of a follower", aFollower, signalled(syscall.SIGKILL)),
	fault("freeze-follower", "SIGSTOP of a follower", aFollower, signalled(syscall.SIGSTOP)),
	fault("kill-leader", "kill -9 of the leader", theLeader, signalled(syscall.SIGKILL)),
	fault("freeze-leader", "SIGSTOP of the leader", theLeader, signalled(syscall.SIGSTOP)),
	fault("slow-disks", "Syncs of 1.2 s, and kill -9 of a follower", aFollower, slowDisksAndKill),
	fault("hung-disk", "The leader's disk hangs", theLeader, hungDisk),
	fault("loss", "The leader loses 20% of its packets, after 10 s", theLeader, lossyLinks),
	fault("cpu", "Nodes at nice 19 beside busy loops", aFollower, starvation),
	{name: "kills", run: manyKills, byName: true},
	{name: "spaces", run: manySpaces},
	{name: "rolling", run: rollingRestarts},
	{name: "cost-users", run: costOfUsers, byName: true},
	{name: "cost-archive", run: costOfArchive, byName: true},
	{name: "restore", run: restoreFromArchive, byName: true},
	{name: "snapshot", run: exportAndImport, byName: true},
	{name: "bulk", run: bulkData, byName: true, etcdFlags: "--snapshot-count 10000 --quota-backend-bytes 8000000000"},
	{name: "many", run: manyKeys, byName: true, etcdFlags: "--snapshot-count 1000 --quota-backend-bytes 8000000000"},
	onlyAs("members-add", fault("", "A fourth node joins", aFollower, addMember)),
	onlyAs("members-remove-follower", fault("", "A follower is removed", aFollower, removeMember)),
	onlyAs("members-remove-leader", fault("", "The leader is removed", theLeader, removeMember)),
	onlyAs("members-move-leader", fault("", "The leader hands over", theLeader, moveLeader)),
	{name: "dense", run: denseSpaces, byName: true},
	{name: "actor-kills", run: actorKills, byName: true},
	native("256", "multi --callers 256 --count 400000", rates("256 callers"), putGet(256, 50000), ""),
	native("tls", "multi --callers 256 --count 400000 --tls", rates("256 callers, TLS"), nil, ""),
	native("1", "simple --count 5000", latencies, putGet(1, 3000), ""),
	native("kill", "multi --callers 256 --count 400000 --kill sequencer --stay-down", pause, failOver, ""),
	// etcd takes a snapshot every 100,000 log entries by default, and an entry of this load has several puts.
	native("restart", "recovery --count 1000000 --more 1000", restartOfOne, restart,
		fmt.Sprint("--snapshot-count ", 100000/restartBatch)),
	native("outage", "recovery --count 1000000 --all", restartOfAll, nil, ""),
}, callRows()...)

// onlyAs makes a row that runs only by this name.
func onlyAs(name string, r row) row {
	r.name, r.byName = name, true
	return r
}

func rowNames() string {
	var names []string
	for _, r := range rows {
		if !strings.HasPrefix(r.name, "calls-") {
			names = append(names, r.name)
		}
	}
	return strings.Join(append(names, "calls-INTERFACE-LOAD"), ", ")
}

// selectRows returns the rows in the order of the table.
func selectRows(list string) (selected []row, err error) {
	wanted := map[string]bool{}
	for _, name := range strings.Split(list, ",") {
		known := false
		for _, r := range rows {
			inGroup := (name == "all" || name == "api" && r.bench == "") && !r.byName
			if inGroup || strings.HasPrefix(r.name+"-", name+"-") {
				known, wanted[r.name] = true, true
			}
		}
		if !known {
			return nil, fmt.Errorf("-rows: expected some of %s, got %q", rowNames(), name)
		}
	}
	for _, r := range rows {
		if wanted[r.name] {
			selected = append(selected, r)
		}
	}
	return selected, nil
}
