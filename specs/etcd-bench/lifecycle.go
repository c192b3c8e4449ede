package main

import (
	"fmt"
	"time"
)

// join measures the time from the start of a fourth node's process to its first linearizable read, in an idle cluster.
func join(c *cluster) ([]figure, error) {
	const keys = 1000000
	if err := fill(c.clients[0], 0, keys, 100); err != nil {
		return nil, err
	}
	if err := prepareJoin(c); err != nil {
		return nil, err
	}
	client, err := connect(c.clientURL(members))
	if err != nil {
		return nil, err
	}
	c.others = append(c.others, client)
	start := time.Now()
	if err := c.start(members); err != nil {
		return nil, err
	}
	if err := c.awaitGet(client, keys-1); err != nil {
		return nil, fmt.Errorf("the new node does not serve: %w", err)
	}
	seconds := time.Since(start).Seconds()
	return []figure{{name: "Seconds until a new node serves, 1,000,000 keys", value: seconds, lowerIsBetter: true}}, nil
}

// prepareJoin makes both stores send a snapshot. A node of RecoverKV adds itself, within the measured time.
func prepareJoin(c *cluster) error {
	if c.kind == recoverKV {
		return command(c.program, "checkpoint", "--timeout", "120", "--contact",
			fmt.Sprintf("127.0.0.1:%d", c.peerPort(0))).Run()
	}
	// etcd refuses a change until its members have been connected for 5 s.
	sleep(5 * time.Second)
	_, err := c.clients[0].MemberAdd(running, []string{c.peerURL(members)})
	return err
}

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
	var megabytes float64
	for i := 0; i < members; i++ {
		resident, err := c.residentBytes(i)
		if err != nil {
			return nil, err
		}
		megabytes += float64(resident) / 1e6 / members
	}
	return []figure{
		{name: "Idle: percent of a core per node", value: perSecond.cpuMicroseconds / 1e4, lowerIsBetter: true,
			cost: usage{switches: perSecond.switches}},
		{name: "Idle: resident MB per node", value: megabytes, lowerIsBetter: true},
	}, nil
}
