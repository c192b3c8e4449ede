package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// manyWatches offers a million events per second to 10,000 watches of one prefix in one client, with a put of 1 kB
// every 10 ms. Each watch must get every revision in order.
func manyWatches(c *cluster) ([]figure, error) {
	const watches = 10000
	clients, err := spread(c, 1)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(running)
	defer cancel()
	var events, failures int64
	var eventsOf [watches]int64
	for i := 0; i < watches; i++ {
		responses := clients[0].Watch(ctx, "watched/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		go func(own *int64, last int64) {
			for response := range responses {
				for _, event := range response.Events {
					if last++; event.Kv.ModRevision != last {
						atomic.AddInt64(&failures, 1)
					}
				}
				atomic.AddInt64(&events, int64(len(response.Events)))
				atomic.AddInt64(own, int64(len(response.Events)))
			}
			if ctx.Err() == nil {
				atomic.AddInt64(&failures, 1)
			}
		}(&eventsOf[i], (<-responses).Header.Revision)
	}
	go func() {
		targets := c.targets()
		ticks, value := time.NewTicker(10*time.Millisecond), strings.Repeat("x", 1000)
		defer ticks.Stop()
		for i := 0; ctx.Err() == nil; i++ {
			writer := c.clients[targets[i%len(targets)]]
			if _, err := writer.Put(ctx, fmt.Sprintf("watched/%d", i), value); err != nil {
				atomic.AddInt64(&failures, 1)
			}
			<-ticks.C
		}
	}()
	sleep(duration(*seconds))
	earlier, before, start := atomic.LoadInt64(&events), c.usage(), time.Now()
	sleep(duration(2 * *seconds))
	count := float64(atomic.LoadInt64(&events) - earlier)
	if atomic.LoadInt64(&failures) > 0 {
		return nil, errors.New("a put has failed, or a watch has ended or missed a revision")
	}
	least := math.Inf(1)
	for i := range eventsOf {
		least = math.Min(least, float64(atomic.LoadInt64(&eventsOf[i])))
	}
	return []figure{
		{name: "Events/s to 10,000 watches of one prefix", value: count / time.Since(start).Seconds(),
			cost: c.usagePer(count, before)},
		{name: "Events/s to the slowest of those watches", value: least / (3 * *seconds)},
	}, nil
}
