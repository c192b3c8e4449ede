// etcd-bench runs the workloads of `recoverkv bench` against three etcd processes on this machine, through etcd's own
// Go client, and prints the same JSON fields. The `figures` command of RecoverKV.Chaos builds and runs it.
//
// With -recoverkv it instead compares the two stores through etcd's API, and prints a table.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"time"
)

type report struct {
	Operations []operation `json:"operations"`
	Nodes      []node      `json:"nodes"`
	Recoveries []recovery  `json:"recoveries"`
	Kill       *kill       `json:"kill"`
}

type node struct {
	ResidentBytes int64 `json:"residentBytes"`
}

type recovery struct {
	Alive float64 `json:"alive"`
}

type kill struct {
	LongestPauseSeconds float64 `json:"longestPauseSeconds"`
}

func main() {
	workload := flag.String("workload", "put-get", "put-get, fail-over or restart")
	callers := flag.Int("callers", 256, "concurrent callers")
	count := flag.Int("count", 50000, "keys")
	warmup := flag.Duration("warmup", 2*time.Second, "time of puts and gets before the measurement")
	port := flag.Int("port", 23790, "the first of eight ports on loopback")
	program := flag.String("recoverkv", "", "the program to compare with etcd through etcd's API")
	other := flag.String("other", "", "with -recoverkv: another build of RecoverKV to compare with, in place of etcd")
	loads := flag.String("loads", "", "with -recoverkv: some of start, puts, gets, mixed, watches, join, idle, update "+
		"and list, or single rows such as puts-16; all by default")
	runs := flag.Int("runs", 3, "with -recoverkv: runs of each store")
	duration := flag.Duration("duration", 4*time.Second, "with -recoverkv: time of a measurement")
	flag.Parse()

	var err error
	if *program != "" {
		err = compare([2]string{*program, *other}, *loads, *runs, *duration, *port)
	} else {
		err = printReport(*workload, *callers, *count, *warmup, *port)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "etcd-bench:", err)
		os.Exit(1)
	}
}

func printReport(workload string, callers, count int, warmup time.Duration, port int) error {
	result, err := run(workload, callers, count, warmup, port)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(result)
}

func run(workload string, callers, count int, warmup time.Duration, port int) (*report, error) {
	var flags []string
	if workload == "restart" {
		// etcd counts log entries, 100,000 by default. This takes a snapshot as often as single puts would.
		flags = []string{"--snapshot-count", fmt.Sprint(100000 / restartBatch)}
	}
	c, err := startCluster(port, "", flags)
	if err != nil {
		return nil, err
	}
	defer c.stop()
	leader, err := c.leader()
	if err != nil {
		return nil, err
	}
	switch workload {
	case "put-get":
		// Talking to the leader alone saves etcd a forwarding hop.
		return putGet(c.clients[leader], callers, count, warmup)
	case "fail-over":
		return failOver(c, leader, callers)
	case "restart":
		return restart(c, leader, count)
	}
	return nil, fmt.Errorf("unknown workload %q", workload)
}
