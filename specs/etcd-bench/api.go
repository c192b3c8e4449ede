package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"sort"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// apiLoad is one load of the comparison through etcd's API. It returns its figures by name.
type apiLoad func(c *cluster, duration time.Duration) (figures, error)

// figures maps the name of a load to what was measured.
type figures map[string]rate

type rate struct {
	perSecond float64
	// CPU time per call in microseconds, of the three nodes together and of this client.
	serverCPU, clientCPU float64
}

const jitWarmup = 15 * time.Second

var apiLoads = map[string]apiLoad{
	"shared":   putsAndGets("256 callers on 8 connections", 256, 8),
	"separate": putsAndGets("256 callers, a connection each", 256, 256),
	"single":   putsAndGets("one caller", 1, 1),
	"update":   kubernetesUpdates,
	"list":     pagedLists,
}

// compare runs the loads on a new cluster of each store in turn, and prints a table of medians and ranges.
func compare(program, loads string, runs int, duration time.Duration, port int) error {
	fmt.Println("| Load | RecoverKV | etcd | Ratio | Server CPU per call, RecoverKV and etcd |\n|---|---|---|---|---|")
	for _, load := range strings.Split(loads, ",") {
		if apiLoads[load] == nil {
			return fmt.Errorf("unknown load %q", load)
		}
		var measured [2][]figures
		for run := 0; run < 2*runs; run++ {
			c, err := startCluster(port, []string{program, ""}[run%2], nil)
			if err != nil {
				return err
			}
			result, err := apiLoads[load](c, duration)
			c.stop()
			if err != nil {
				return err
			}
			fmt.Fprintf(os.Stderr, "%s %.0f\n", []string{"RecoverKV", "etcd"}[run%2], numbers(result))
			measured[run%2] = append(measured[run%2], result)
		}
		printRows(measured[0], measured[1])
	}
	return nil
}

func sortedNames(result figures) []string {
	var names []string
	for name := range result {
		names = append(names, name)
	}
	sort.Strings(names)
	return names
}

func numbers(result figures) (all [][3]float64) {
	for _, name := range sortedNames(result) {
		all = append(all, [3]float64{result[name].perSecond, result[name].serverCPU, result[name].clientCPU})
	}
	return all
}

func printRows(ours, theirs []figures) {
	for _, name := range sortedNames(ours[0]) {
		var texts [2]string
		var medians [2]rate
		for i, runs := range [][]figures{ours, theirs} {
			sort.Slice(runs, func(a, b int) bool { return runs[a][name].perSecond < runs[b][name].perSecond })
			medians[i] = runs[len(runs)/2][name]
			texts[i] = fmt.Sprintf("%.0f (%.0f to %.0f)",
				medians[i].perSecond, runs[0][name].perSecond, runs[len(runs)-1][name].perSecond)
		}
		fmt.Printf("| %s | %s | %s | %.1f | %.0f µs, %.0f µs |\n", name, texts[0], texts[1],
			medians[0].perSecond/medians[1].perSecond, medians[0].serverCPU, medians[1].serverCPU)
	}
}

// timed runs callers in a closed loop: first to warm up, then to measure. RecoverKV warms up for longer, until the JIT
// has optimized its code.
func timed(c *cluster, callers int, duration time.Duration, call func(ctx context.Context, caller int) error) (
	result rate, err error) {
	warmup := 2 * time.Second
	if c.program != "" {
		warmup = jitWarmup
	}
	for _, duration := range []time.Duration{warmup, duration} {
		var calls int64
		server, client, start := c.cpuTime(), ownCPUTime(), time.Now()
		_, err = measure("", callers, callers, func(ctx context.Context, caller int) error {
			for time.Since(start) < duration {
				if err := call(ctx, caller); err != nil {
					return err
				}
				atomic.AddInt64(&calls, 1)
			}
			return nil
		})
		if err != nil {
			break
		}
		n := math.Max(1, float64(calls))
		result = rate{n / time.Since(start).Seconds(),
			float64((c.cpuTime() - server).Microseconds()) / n, float64((ownCPUTime() - client).Microseconds()) / n}
	}
	return result, err
}

func ownCPUTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// toLeader opens connections to the leader, which saves both stores a forwarding hop. They are closed with the cluster.
func toLeader(c *cluster, count int) ([]*clientv3.Client, error) {
	leader, err := c.leader()
	clients := make([]*clientv3.Client, count)
	for i := 0; i < count && err == nil; i++ {
		if clients[i], err = connect(c.clientURL(leader)); err == nil {
			c.others = append(c.others, clients[i])
		}
	}
	return clients, err
}
