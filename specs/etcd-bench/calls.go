package main

import (
	"context"
	"fmt"
	"math"
	"math/rand"
	"sync/atomic"
	"time"
)

type call func(ctx context.Context, caller int) error

// Gets read this many keys, which warmUp writes.
const readKeys = 10000

func warmUp(c *cluster) error {
	if err := c.findLeader(); err != nil {
		return err
	}
	if c.kind != minimal {
		if err := fill(c.clients[0], 0, readKeys, 100); err != nil {
			return err
		}
	}
	mixed, _, err := putsAndGets(c, 16, 50)
	if err == nil {
		_, _, err = timed(c, 16, c.warmupTime(), mixed)
	}
	return err
}

// calls is a load of puts of new keys and linearizable gets of random ones.
func calls(group, title string, callers, percentPuts int) row {
	if title = fmt.Sprintf("%s, %d caller", title, callers); callers > 1 {
		title += "s"
	}
	run := func(c *cluster) ([]figure, error) {
		return measureCalls(c, title, callers, percentPuts, duration(math.Min(1, *seconds/3)), duration(*seconds))
	}
	return row{name: fmt.Sprint(group, "-", callers), run: run, shared: true, minimal: true}
}

// firstPuts has no warm-up: it begins when a new cluster has elected its leader.
func firstPuts(c *cluster) ([]figure, error) {
	return measureCalls(c, "Puts/s in the first 4 s, 256 callers", 256, 100, 0, 4*time.Second)
}

// measureCalls does not count the lead-in, in which the clients connect. Without one, the cluster must be new.
func measureCalls(c *cluster, title string, callers, percentPuts int, leadIn, length time.Duration) ([]figure, error) {
	next, puts, err := putsAndGets(c, callers, percentPuts)
	if err != nil {
		return nil, err
	}
	var syncsBefore float64
	if leadIn > 0 {
		if _, _, err := timed(c, callers, leadIn, next); err != nil {
			return nil, err
		}
		if syncsBefore, err = c.syncs(); err != nil {
			return nil, err
		}
		*puts = 0
	}
	result := figure{name: title}
	if result.value, result.cost, err = timed(c, callers, length, next); err != nil {
		return nil, err
	}
	syncs, err := c.syncs()
	if syncs > syncsBefore {
		result.batch = float64(*puts) / (syncs - syncsBefore)
	}
	return []figure{result}, err
}

// putsAndGets also returns the counter of its puts.
func putsAndGets(c *cluster, callers, percentPuts int) (call, *int64, error) {
	clients, err := spread(c, callers)
	var puts int64
	return func(ctx context.Context, caller int) error {
		if rand.Intn(100) >= percentPuts {
			return c.get(ctx, clients[caller], rand.Intn(readKeys))
		}
		atomic.AddInt64(&puts, 1)
		return put(ctx, clients[caller], readKeys+int(atomic.AddInt64(&c.written, 1)))
	}, &puts, err
}

// timed runs callers in a closed loop, and returns the calls per second and the cost of one.
func timed(c *cluster, callers int, length time.Duration, next call) (float64, usage, error) {
	var count int64
	before, start := c.usage(), time.Now()
	_, err := measure(callers, callers, func(ctx context.Context, caller int) error {
		for time.Since(start) < length {
			if err := next(ctx, caller); err != nil {
				return err
			}
			atomic.AddInt64(&count, 1)
		}
		return nil
	})
	return float64(count) / time.Since(start).Seconds(), c.usagePer(float64(count), before), err
}
