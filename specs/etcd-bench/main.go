// etcd-bench compares RecoverKV with etcd on three-node clusters that it starts on loopback. It prints Markdown tables
// to stdout, and its progress to stderr. Run it with specs/compare-with-etcd.sh.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

const help = `Usage: specs/compare-with-etcd.sh [OPTION]... [[NAME=]PROGRAM]...

Each PROGRAM is a published recoverkv. Without one, this checkout is published and measured.
With the NAME lease, its nodes have read-mode = lease.

`

var (
	rowList = flag.String("rows", "all", "a list with commas of "+rowNames()+
		";\nthe part before a hyphen selects a group, and api all but the native rows;\n"+
		"large, cost, restore, snapshot, bulk, many, members, kills, dense, actor and calls are only run by name")
	rounds  = flag.Int("rounds", 3, "measurements of each row and store")
	seconds = flag.Float64("seconds", 3, "length of a measurement")
	warmup  = flag.Float64("warmup", 12, "seconds of warm-up for a JIT compiler; etcd and a native program get a sixth")
	at      = flag.String("at", "all", "the nodes that clients connect to: all, leader, or one follower")
	hold    = flag.String("hold", "",
		"for a profiler: print the process ids of the store with this `NAME`, and run one row on it for -seconds")
	etcdProgram = flag.String("etcd", "", "etcd's `PROGRAM`, or none (default: 3.5 of Debian 13, downloaded once)")
	other       = flag.String("other", "",
		"the `COMMAND` of a node of a further store, with {index} (0 to 2), {dir} and {port};\n"+
			"it need only answer Put and Range, and node 0 counts as its leader")
	seed       = flag.Int64("seed", 1, "draws the sizes in the rows calls")
	secure     = flag.Bool("secure", false, "TLS on all ports, and users, in the rows calls")
	keyCount   = flag.Int("keys", 1000000, "keys in the rows restore, snapshot and many, a multiple of 100")
	megabytes  = flag.Int("megabytes", 450, "the size of the data in the row bulk")
	spaceCount = flag.Int("spaces", 450, "key spaces in the rows spaces and dense")
	leaseTTL   = flag.Int("lease", 30, "the TTL in seconds of each tenant's lease in the row dense; 0 for no lease")
	killCount  = flag.Int("kills", 100, "kills of the leader in each round of the row kills")
	roundTrip  = flag.Duration("round-trip", 0, "a delay between the nodes, such as 40ms; not for the native rows")
	otherPort  = flag.Int("other-port", 0, "the first of that store's three client ports, if they are fixed")
	firstPort  = flag.Int("port", 23790, "the first port on loopback; each store takes ten")
	retryAfter = flag.Duration("retry", 0,
		"during faults, callers repeat an attempt that fails or takes this long, such as 250ms;\n"+
			"a call then lasts from its first attempt until one succeeds, and fails after 15 s")
)

var (
	// running ends with a signal, and with it all calls and child processes.
	running context.Context
	// work holds all temporary files.
	work string
)

func main() {
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, help)
		flag.PrintDefaults()
	}
	flag.Parse()
	running, _ = signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	if err := run(); err != nil {
		if running.Err() != nil {
			err = errors.New("interrupted")
		}
		fmt.Fprintln(os.Stderr, "etcd-bench:", err)
		os.Exit(1)
	}
}

func run() error {
	selected, err := selectRows(*rowList)
	switch {
	case err != nil:
		return err
	case *rounds < 1 || !(*seconds > 0) || !(*warmup >= 0):
		return errors.New("-rounds and -seconds must be positive, and -warmup must not be negative")
	case *keyCount < 1 || *keyCount%100 != 0 || *spaceCount < 1:
		return errors.New("-keys must be a positive multiple of 100, and -spaces must be positive")
	case *killCount < 1 || *roundTrip < 0 || *retryAfter < 0:
		return errors.New("-kills must be positive, and -round-trip and -retry must not be negative")
	case *at != "all" && *at != "leader" && *at != "follower":
		return fmt.Errorf("-at: expected all, leader or follower, got %q", *at)
	case *secure && !strings.HasPrefix(selected[0].name, "calls-"):
		return errors.New("-secure is only for the rows calls")
	case *hold != "" && (len(selected) != 1 || selected[0].bench != ""):
		return errors.New("-hold needs one row that is not native, such as -rows puts-1")
	}
	if work, err = os.MkdirTemp("", "etcd-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(work)
	stores, err := selectStores(flag.Args())
	if drawSizes(*seed); err == nil && *secure {
		err = createCertificates(stores[0].program)
	}
	if err != nil {
		return err
	}
	if *hold != "" {
		*rounds = 1
	}
	return compare(stores, selected)
}

func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// sleep returns false if the program is interrupted.
func sleep(length time.Duration) bool {
	select {
	case <-time.After(length):
	case <-running.Done():
	}
	return running.Err() == nil
}
