package main

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

type operation struct {
	Name      string  `json:"name"`
	PerSecond float64 `json:"perSecond"`
	Latency   latency `json:"latency"`
}

// latency is in milliseconds.
type latency struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
}

// Keys have 16 bytes and values 100, as in `recoverkv bench`.
func key(i int) string   { return fmt.Sprintf("bench/%010d", i) }
func value(i int) string { return fmt.Sprintf("%0100d", i) }

func put(ctx context.Context, client *clientv3.Client, i int) error {
	_, err := client.Put(ctx, key(i), value(i))
	return err
}

// get is linearizable, which is etcd's default.
func get(ctx context.Context, client *clientv3.Client, i int) error {
	found, err := client.Get(ctx, key(i))
	if err == nil && (len(found.Kvs) != 1 || string(found.Kvs[0].Value) != value(i)) {
		return fmt.Errorf("%s does not have the value that was written", key(i))
	}
	return err
}

// measure runs count calls in a closed loop.
func measure(name string, callers, count int, call func(context.Context, int) error) (operation, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	times := make([]float64, count)
	failures := make(chan error, callers)
	var next int64
	var running sync.WaitGroup
	start := time.Now()
	for caller := 0; caller < callers; caller++ {
		running.Add(1)
		go func() {
			defer running.Done()
			for i := int(atomic.AddInt64(&next, 1) - 1); i < count; i = int(atomic.AddInt64(&next, 1) - 1) {
				begun := time.Now()
				if err := call(ctx, i); err != nil {
					failures <- err
					return
				}
				times[i] = time.Since(begun).Seconds() * 1000
			}
		}()
	}
	running.Wait()
	perSecond := float64(count) / time.Since(start).Seconds()
	close(failures)
	sort.Float64s(times)
	return operation{name, perSecond, latency{times[count/2], times[count*99/100]}}, <-failures
}

func putGet(client *clientv3.Client, callers, count int, warmup time.Duration) (*report, error) {
	for end := time.Now().Add(warmup); time.Now().Before(end); {
		if _, err := measure("", callers, callers*10, func(ctx context.Context, i int) error {
			if err := put(ctx, client, count+i); err != nil {
				return err
			}
			return get(ctx, client, count+i)
		}); err != nil {
			return nil, err
		}
	}
	puts, err := measure("puts", callers, count, func(ctx context.Context, i int) error { return put(ctx, client, i) })
	if err != nil {
		return nil, err
	}
	gets, err := measure("gets", callers, count, func(ctx context.Context, i int) error { return get(ctx, client, i) })
	return &report{Operations: []operation{puts, gets}}, err
}

// failOver kills the leader under load and reports the longest time without an acknowledged put. The callers use a
// follower and retry after 200 ms: with etcd's own request timeout, a put lost with the leader would wait for 7 s.
func failOver(c *cluster, leader, callers int) (*report, error) {
	client := c.clients[(leader+1)%members]
	var lock sync.Mutex
	var longest time.Duration
	last := time.Now()
	end := last.Add(8 * time.Second)
	killed := make(chan time.Time, 1)
	time.AfterFunc(3*time.Second, func() {
		c.kill(leader)
		killed <- time.Now()
	})
	_, err := measure("", callers, callers, func(parent context.Context, caller int) error {
		for i := caller; time.Now().Before(end); i += callers {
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
	return &report{Kill: &kill{longest.Seconds()}}, err
}

// fill writes the keys from first up to end, in transactions of batch puts.
func fill(client *clientv3.Client, first, end, batch int) error {
	_, err := measure("", 256, (end-first)/batch, func(ctx context.Context, i int) error {
		puts := make([]clientv3.Op, batch)
		for j := range puts {
			puts[j] = clientv3.OpPut(key(first+i*batch+j), value(first+i*batch+j))
		}
		_, err := client.Txn(ctx).Then(puts...).Commit()
		return err
	})
	return err
}

const restartBatch = 10

// restart fills the cluster, kills a follower, writes 1,000 more keys, and measures the time from the follower's start
// to its first linearizable read. It fills by transactions of restartBatch puts, because single puts take minutes.
func restart(c *cluster, leader, count int) (*report, error) {
	const more = 1000
	client, follower := c.clients[leader], (leader+1)%members
	if err := fill(client, 0, count, restartBatch); err != nil {
		return nil, err
	}
	c.kill(follower)
	if _, err := measure("", 256, more, func(ctx context.Context, i int) error {
		return put(ctx, client, count+i)
	}); err != nil {
		return nil, err
	}
	start := time.Now()
	if err := c.start(follower); err != nil {
		return nil, err
	}
	if err := awaitGet(c.clients[follower], count+more-1); err != nil {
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

// awaitGet repeats a get until it succeeds, for at most two minutes.
func awaitGet(client *clientv3.Client, i int) error {
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(10 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		err := get(ctx, client, i)
		cancel()
		if err == nil || time.Now().After(end) {
			return err
		}
	}
}
