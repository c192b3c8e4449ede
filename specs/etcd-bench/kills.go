package main

import (
	"context"
	"fmt"
	"os"
	"sort"
	"time"
)

// No caller of traffic writes this key.
const stableKey = 100

// manyKills kills and restarts the leader again and again, and measures the longest call at the other nodes each time.
func manyKills(c *cluster) ([]figure, error) {
	if err := put(running, c.clients[c.leader], stableKey); err != nil {
		return nil, err
	}
	var longest []float64
	var failed float64
	for len(longest) < *killCount {
		figures, err := c.killLeader()
		if err != nil {
			return nil, err
		}
		longest, failed = append(longest, figures[0].value), failed+figures[1].value
		fmt.Fprintf(os.Stderr, "kill %d, %s: %s ms\n", len(longest), c.name, number(figures[0].value))
	}
	sort.Float64s(longest)
	title := fmt.Sprint(len(longest), " kills of the leader: ")
	return []figure{
		{name: title + "longest call (ms)", value: longest[len(longest)-1], lowerIsBetter: true},
		{name: title + "median of their longest calls (ms)", value: longest[len(longest)/2], lowerIsBetter: true},
		{name: title + "failed calls", value: failed, lowerIsBetter: true},
	}, nil
}

func (c *cluster) killLeader() ([]figure, error) {
	if err := c.findLeader(); err != nil {
		return nil, err
	}
	victim := c.leader
	// The leader serves reads too, so that with read-mode = lease it dies with a read lease.
	reading, stopReading := context.WithCancel(running)
	go func() {
		for reading.Err() == nil && sleep(5*time.Millisecond) {
			_ = c.get(reading, c.clients[victim], stableKey)
		}
	}()
	others := startTraffic(c.clients[(victim+1)%members], c.clients[(victim+2)%members])
	sleep(time.Second + 10**roundTrip)
	stopReading()
	others.reset()
	c.kill(victim)
	sleep(300 * time.Millisecond)
	figures := others.stop("")
	if err := c.start(victim); err != nil {
		return nil, err
	}
	return figures, c.awaitGet(c.clients[victim], stableKey)
}
