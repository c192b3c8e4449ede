package main

import (
	"fmt"
	"os"
	"time"
)

// idle measures an empty cluster that has served one put at each node.
func idle(c *cluster) ([]figure, error) {
	for i, client := range c.clients {
		if err := put(running, client, i); err != nil {
			return nil, err
		}
	}
	// The JIT optimizes the code of heartbeats after about a minute.
	sleep(6 * c.warmupTime())
	before, start := c.usage(), time.Now()
	sleep(duration(3 * *seconds))
	perSecond := c.usagePer(time.Since(start).Seconds()*members, before)
	var megabytes, private float64
	for i := 0; i < members; i++ {
		resident, err := c.residentBytes(i)
		if err != nil {
			return nil, err
		}
		megabytes += float64(resident) / 1e6 / members
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.processes[i].Process.Pid))
		if err != nil {
			return nil, err
		}
		private += sum(anonymousLine, status) * 1024 / 1e6 / members
	}
	return []figure{
		{name: "Idle: percent of a core per node", value: perSecond.cpuMicroseconds / 1e4, lowerIsBetter: true,
			cost: usage{switches: perSecond.switches}},
		{name: "Idle: resident MB per node", value: megabytes, lowerIsBetter: true},
		{name: "Idle: private MB per node", value: private, lowerIsBetter: true},
	}, nil
}
