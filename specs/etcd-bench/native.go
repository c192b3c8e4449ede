package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// report is the part of the JSON of `recoverkv bench` that the figures use. The loads for etcd fill in the same.
type report struct {
	Operations []operation
	Nodes      []node
	Recoveries []recovery
	Kill       kill
}

type (
	operation struct {
		Name      string
		PerSecond float64
		Latency   latency
	}
	// latency is in milliseconds.
	latency  struct{ P50, P99 float64 }
	node     struct{ ResidentBytes int64 }
	recovery struct{ Alive float64 }
	kill     struct{ LongestPauseSeconds float64 }
)

// native is a row in which each store has its own client library. onEtcd is nil if etcd is not measured.
func native(name, bench string, read func(report) []figure, onEtcd func(*cluster) (*report, error), flags string) row {
	r := row{name: "native-" + name, bench: bench, read: read, etcdFlags: flags}
	if onEtcd != nil {
		r.run = func(c *cluster) ([]figure, error) {
			result, err := onEtcd(c)
			if err != nil {
				return nil, err
			}
			return read(*result), nil
		}
	}
	return r
}

func runBench(r row, s *store) ([]figure, error) {
	// With --data, bench refuses to load a cluster that the environment names.
	arguments := append(strings.Fields("bench "+r.bench), "--json", "-", "--data", work)
	// Neither store has a warm-up before a restart.
	if arguments[1] != "recovery" {
		arguments = append(arguments, "--warmup", fmt.Sprintf("%.3f", s.warmupTime().Seconds()))
	}
	text, err := output(command(s.program, arguments...))
	if err != nil {
		return nil, err
	}
	var result report
	if err := json.Unmarshal([]byte(text), &result); err != nil {
		return nil, err
	}
	figures := r.read(result)
	for _, f := range figures {
		if f.value == 0 {
			return nil, fmt.Errorf("the report of bench has no value for %q", f.name)
		}
	}
	return figures, nil
}

func (r report) of(name string) operation {
	for _, candidate := range r.Operations {
		if candidate.Name == name {
			return candidate
		}
	}
	return operation{}
}

func lower(name string, value float64) figure {
	return figure{name: name, value: value, lowerIsBetter: true}
}

func rates(by string) func(report) []figure {
	return func(r report) []figure {
		return []figure{
			{name: "Puts/s, " + by, value: r.of("puts").PerSecond},
			lower("p99 latency of puts (ms), "+by, r.of("puts").Latency.P99),
			{name: "Linearizable gets/s, " + by, value: r.of("gets").PerSecond},
			lower("p99 latency of linearizable gets (ms), "+by, r.of("gets").Latency.P99),
		}
	}
}

func latencies(r report) []figure {
	return []figure{
		lower("Median latency of puts (ms), 1 caller", r.of("puts").Latency.P50),
		lower("Median latency of linearizable gets (ms), 1 caller", r.of("gets").Latency.P50),
	}
}

func pause(r report) []figure {
	return []figure{lower("Pause of writes after kill -9 of the leader (s)", r.Kill.LongestPauseSeconds)}
}

func restartOfOne(r report) []figure {
	var largest float64
	for _, n := range r.Nodes {
		largest = math.Max(largest, float64(n.ResidentBytes)/1e6)
	}
	return []figure{
		lower("Restart of one node with 1,000,000 keys (s)", r.longestRecovery()),
		lower("Resident MB of the largest node, 1,000,000 keys", largest),
	}
}

func restartOfAll(r report) []figure {
	return []figure{lower("Restart of all nodes with 1,000,000 keys (s)", r.longestRecovery())}
}

func (r report) longestRecovery() (longest float64) {
	for _, next := range r.Recoveries {
		longest = math.Max(longest, next.Alive)
	}
	return longest
}

// warmUpLikeBench gives etcd the warm-up of `recoverkv bench`: each caller puts and gets in turn, on separate keys.
func warmUpLikeBench(c *cluster, client *clientv3.Client, callers int) error {
	const firstKey = 1000000000
	_, _, err := timed(c, callers, c.warmupTime(), func(ctx context.Context, caller int) error {
		if err := put(ctx, client, firstKey+caller); err != nil {
			return err
		}
		return c.get(ctx, client, firstKey+caller)
	})
	return err
}

// putGet writes count keys and reads them back. Talking to the leader alone saves etcd a forwarding hop.
func putGet(callers, count int) func(*cluster) (*report, error) {
	return func(c *cluster) (*report, error) {
		client := c.clients[c.leader]
		if err := warmUpLikeBench(c, client, callers); err != nil {
			return nil, err
		}
		puts, err := measure(callers, count, func(ctx context.Context, i int) error { return put(ctx, client, i) })
		if err != nil {
			return nil, err
		}
		gets, err := measure(callers, count, func(ctx context.Context, i int) error { return c.get(ctx, client, i) })
		puts.Name, gets.Name = "puts", "gets"
		return &report{Operations: []operation{puts, gets}}, err
	}
}

// failOver kills the leader under load and reports the longest time without an acknowledged put. The callers use a
// follower and retry after 200 ms: with etcd's own request timeout, a put lost with the leader would wait for 7 s.
func failOver(c *cluster) (*report, error) {
	const callers = 256
	client := c.clients[c.follower()]
	if err := warmUpLikeBench(c, client, callers); err != nil {
		return nil, err
	}
	var lock sync.Mutex
	var longest time.Duration
	last := time.Now()
	end := last.Add(8 * time.Second)
	killed := make(chan time.Time, 1)
	time.AfterFunc(3*time.Second, func() {
		c.kill(c.leader)
		killed <- time.Now()
	})
	_, err := measure(callers, callers, func(parent context.Context, caller int) error {
		for i := caller; parent.Err() == nil && time.Now().Before(end); i += callers {
			ctx, cancel := context.WithTimeout(parent, 200*time.Millisecond)
			if put(ctx, client, i) == nil {
				lock.Lock()
				if pause := time.Since(last); pause > longest {
					longest = pause
				}
				last = time.Now()
				lock.Unlock()
			}
			cancel()
		}
		return nil
	})
	if last.Sub(<-killed) < time.Second {
		return nil, errors.New("writes did not resume after the leader was killed")
	}
	return &report{Kill: kill{longest.Seconds()}}, err
}

const restartBatch = 10

// restart fills the cluster, kills a follower, writes 1,000 more keys, and measures the time from the follower's start
// to its first linearizable read. It fills by transactions of restartBatch puts, because single puts take minutes.
func restart(c *cluster) (*report, error) {
	const count, more = 1000000, 1000
	client, follower := c.clients[c.leader], c.follower()
	if err := fill(client, 0, count, restartBatch); err != nil {
		return nil, err
	}
	c.kill(follower)
	if _, err := measure(256, more, func(ctx context.Context, i int) error {
		return put(ctx, client, count+i)
	}); err != nil {
		return nil, err
	}
	start := time.Now()
	if err := c.start(follower); err != nil {
		return nil, err
	}
	if err := c.awaitGet(c.clients[follower], count+more-1); err != nil {
		return nil, fmt.Errorf("the follower did not come back: %w", err)
	}
	result := &report{Recoveries: []recovery{{time.Since(start).Seconds()}}}
	for i := 0; i < members; i++ {
		resident, err := c.residentBytes(i)
		if err != nil {
			return nil, err
		}
		result.Nodes = append(result.Nodes, node{resident})
	}
	return result, nil
}
