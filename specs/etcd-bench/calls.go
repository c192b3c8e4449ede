package main

import (
	"context"
	"math/rand"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

type call func(ctx context.Context, caller int) error

// Gets read this many keys, which warmUp writes.
const readKeys = 10000

// warmupTime is longer for RecoverKV, until the JIT has optimized its code.
func (c *cluster) warmupTime() time.Duration {
	if c.program != "" {
		return 12 * time.Second
	}
	return 2 * time.Second
}

func warmUp(c *cluster) error {
	if err := fill(c.clients[0], 0, readKeys, 100); err != nil {
		return err
	}
	mixed, _, err := putsAndGets(c, 16, 50)
	if err == nil {
		_, _, err = timed(c, 16, c.warmupTime(), mixed)
	}
	c.closeOthers()
	return err
}

// calls is a load of puts of new keys and linearizable gets of random ones.
func calls(name string, callers, percentPuts int) func(*cluster, time.Duration) ([]row, error) {
	return func(c *cluster, duration time.Duration) ([]row, error) {
		next, puts, err := putsAndGets(c, callers, percentPuts)
		if err != nil {
			return nil, err
		}
		if _, _, err := timed(c, callers, time.Second, next); err != nil {
			return nil, err
		}
		syncsBefore, err := c.syncs()
		if err != nil {
			return nil, err
		}
		*puts = 0
		rate, cost, err := timed(c, callers, duration, next)
		if err != nil {
			return nil, err
		}
		result := row{name: name, value: rate, cost: cost}
		syncs, err := c.syncs()
		if *puts > 0 {
			result.batch = float64(*puts) / (syncs - syncsBefore)
		}
		return []row{result}, err
	}
}

// firstPuts has no warm-up: it begins when a new cluster has elected its leader.
func firstPuts(c *cluster, _ time.Duration) ([]row, error) {
	next, puts, err := putsAndGets(c, 256, 100)
	if err != nil {
		return nil, err
	}
	rate, cost, err := timed(c, 256, 4*time.Second, next)
	if err != nil {
		return nil, err
	}
	syncs, err := c.syncs()
	return []row{{name: "Puts/s in the first 4 s, 256 callers", value: rate, cost: cost, batch: float64(*puts) / syncs}}, err
}

// putsAndGets also returns the counter of its puts.
func putsAndGets(c *cluster, callers, percentPuts int) (call, *int64, error) {
	clients, err := spread(c, callers)
	var puts int64
	return func(ctx context.Context, caller int) error {
		if rand.Intn(100) >= percentPuts {
			return get(ctx, clients[caller], rand.Intn(readKeys))
		}
		atomic.AddInt64(&puts, 1)
		return put(ctx, clients[caller], readKeys+int(atomic.AddInt64(&c.written, 1)))
	}, &puts, err
}

// spread opens clients whose connections lead to all nodes in turn. A single client has all endpoints, and takes turns
// itself.
func spread(c *cluster, count int) ([]*clientv3.Client, error) {
	clients := make([]*clientv3.Client, count)
	for i := range clients {
		endpoints := []string{c.clientURL(i % members)}
		if count == 1 {
			endpoints = []string{c.clientURL(0), c.clientURL(1), c.clientURL(2)}
		}
		client, err := connect(endpoints...)
		if err != nil {
			return nil, err
		}
		clients[i], c.others = client, append(c.others, client)
	}
	return clients, nil
}

// timed runs callers in a closed loop, and returns the calls per second and the cost of one.
func timed(c *cluster, callers int, duration time.Duration, next call) (float64, usage, error) {
	var count int64
	before, start := c.usage(), time.Now()
	_, err := measure("", callers, callers, func(ctx context.Context, caller int) error {
		for time.Since(start) < duration {
			if err := next(ctx, caller); err != nil {
				return err
			}
			atomic.AddInt64(&count, 1)
		}
		return nil
	})
	return float64(count) / time.Since(start).Seconds(), c.usagePer(float64(count), before), err
}
