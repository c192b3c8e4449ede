package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"time"
)

var anonymousLine = regexp.MustCompile(`RssAnon:\s+(\d+)`)

// manySpaces measures a pool of idle key spaces, and the default space while they recover.
func manySpaces(c *cluster) (figures []figure, err error) {
	if c.kind != recoverKV {
		return nil, nil
	}
	// The reservations must fit, although the spaces stay empty.
	if _, err := c.createSpaces("memory-limit = 23GiB, log-level = INFO"); err != nil {
		return nil, err
	}
	for _, step := range []struct {
		title, state string
		act          func() error
	}{
		{"cold start", "ready", func() error { return c.restartAll(c.settings) }},
		{"kill -9 of a node", "degraded", func() error { c.kill(c.follower()); return nil }},
		{"its return", "ready", func() error { return c.start(c.follower()) }},
	} {
		begun := time.Now()
		if err := step.act(); err != nil {
			return nil, err
		}
		more, err := c.awaitSpaces(fmt.Sprint(*spaceCount, " spaces, ", step.title), step.state, begun)
		if err != nil {
			return nil, err
		}
		figures = append(figures, more...)
	}
	sleep(20 * time.Second)
	before := c.usage()
	sleep(10 * time.Second)
	idle := c.usagePer(10, before).cpuMicroseconds / 1e4
	return append(figures, figure{name: "The idle pool: percent of a core", value: idle, lowerIsBetter: true}), nil
}

// createSpaces restarts the nodes with these settings, and creates the spaces s0, s1 and so on.
// It returns the seconds that each tenth of them took.
func (c *cluster) createSpaces(settings string) (seconds [10]float64, err error) {
	if err := c.restartAll(func(int) string { return settings }); err != nil {
		return seconds, err
	}
	for tenth := range seconds {
		var script strings.Builder
		for i := *spaceCount * tenth / 10; i < *spaceCount*(tenth+1)/10; i++ {
			fmt.Fprintf(&script, "space create s%d --quota 16MiB\n", i)
		}
		shell := command(c.program, "shell", "--timeout", "60", "--contact", c.contacts())
		shell.Stdin = strings.NewReader(script.String())
		begun := time.Now()
		if text, err := shell.CombinedOutput(); err != nil {
			return seconds, fmt.Errorf("%w: %s", err, regexp.MustCompile("recoverkv: .*").Find(text))
		}
		seconds[tenth] = time.Since(begun).Seconds()
	}
	return seconds, nil
}

// denseSpaces measures the time until every space has taken a write, after a cold start and after the kill of a node.
// After the start, each space gets a tenant. During the kill, one space in 20 gets up to five writes a second.
func denseSpaces(c *cluster) ([]figure, error) {
	if c.kind != recoverKV {
		return nil, nil
	}
	// The pool reserves 4 MiB for each replica, and does not overbook that.
	tenths, err := c.createSpaces(fmt.Sprintf(`max-replicas = %d, etcd.space-domain = kv.test
		memory-limit = 23GiB, overbook { memory = 100, disk = 100 }`, *spaceCount))
	if err != nil {
		return nil, err
	}
	var figures []figure
	add := func(title string, value float64) {
		figures = append(figures, lower(fmt.Sprint(*spaceCount, " spaces, ", title), value))
	}
	var total float64
	for _, seconds := range tenths {
		total += seconds
	}
	add("seconds to create them", total)
	add("of that, the first tenth", tenths[0])
	add("of that, the last tenth", tenths[9])
	untilAllWrite := func(title string) error {
		begun := time.Now()
		_, err := measure(32, *spaceCount, c.putInSpace)
		add(title+": seconds until all have taken a write", time.Since(begun).Seconds())
		return err
	}
	// A space that has never had a write has less to recover.
	if _, err := measure(32, *spaceCount, c.putInSpace); err != nil {
		return nil, err
	}
	if err := c.killAndStartAll(c.settings); err != nil {
		return nil, err
	}
	if err := untilAllWrite("cold start"); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(running)
	defer cancel()
	clients := &tenants{cluster: c, ctx: ctx}
	if _, err := measure(32, *spaceCount, clients.start); err != nil {
		return nil, err
	}
	sleep(15 * time.Second)
	before := c.usage()
	sleep(10 * time.Second)
	add("idle: cores of all nodes", c.usagePer(10, before).cpuMicroseconds/1e6)
	var kibibytes float64
	for _, process := range c.processes[:members] {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", process.Process.Pid))
		kibibytes += sum(anonymousLine, status)
	}
	add("idle: resident MiB of all nodes, without mapped files", kibibytes/1024)
	for i := 0; i < *spaceCount; i += 20 {
		go func(space int) {
			for c.putInSpace(ctx, space) == nil && sleep(200*time.Millisecond) {
			}
		}(i)
	}
	sleep(5 * time.Second)
	c.kill(members - 1)
	err = untilAllWrite("kill -9 of a node")
	add("watches that have ended", float64(atomic.LoadInt64(&clients.endedWatches)))
	add("leases that were lost", float64(atomic.LoadInt64(&clients.lostLeases)))
	return figures, err
}

// putInSpace repeats a put until it succeeds, for at most five minutes.
func (c *cluster) putInSpace(ctx context.Context, space int) error {
	return c.askSpace(ctx, space, "/v3/kv/put", `{"key": "aw==", "value": "dg=="}`, &struct{}{})
}

// awaitSpaces waits until every space has a sequencer and this state.
func (c *cluster) awaitSpaces(title, state string, begun time.Time) ([]figure, error) {
	leader := c.leader
	earlier, _ := os.ReadFile(c.logFile(leader))
	calls := startTraffic(c.clients[leader])
	defer calls.stop("")
	settled := regexp.MustCompile(`(?im)^s\d+ +` + state + ` .*\*`)
	for sleep(2 * time.Second) {
		list, _ := output(command(c.program, "space", "list", "--contact", c.contacts()))
		if count := len(settled.FindAllString(list, -1)); count == *spaceCount {
			break
		} else if time.Since(begun) > 5*time.Minute {
			return nil, fmt.Errorf("%s: %d spaces are %s after 5 minutes:\n%.1000s", title, count, state, list)
		}
	}
	if err := c.findLeader(); err != nil {
		return nil, err
	}
	if c.leader != leader {
		// A sequencer that hands its role to a faster node has not lost it.
		log, _ := os.ReadFile(c.logFile(leader))
		handover := regexp.MustCompile(`SequencerActor: \S+ is handing the sequencer role.*`).Find(log[len(earlier):])
		if handover == nil {
			return nil, fmt.Errorf("%s: the default space has lost its sequencer", title)
		}
		fmt.Fprintf(os.Stderr, "%s: %s\n", title, handover)
	}
	took := figure{name: title + ": seconds until all serve", value: time.Since(begun).Seconds(), lowerIsBetter: true}
	return append(calls.stop(title+", default space"), took), nil
}

func (c *cluster) contacts() string {
	return fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d", c.peerPort(0), c.peerPort(1), c.peerPort(2))
}

func (c *cluster) killAndStartAll(settings func(int) string) (err error) {
	c.settings = settings
	for i := 0; i < members; i++ {
		c.kill(i)
	}
	for i := 0; i < members && err == nil; i++ {
		err = c.start(i)
	}
	return err
}

func (c *cluster) restartAll(settings func(int) string) error {
	if err := c.killAndStartAll(settings); err != nil {
		return err
	}
	return c.findLeader()
}
