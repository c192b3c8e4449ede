package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"
)

const idleSpaces = 450

// manySpaces measures a pool of idle key spaces, and the default space while they recover.
func manySpaces(c *cluster) (figures []figure, err error) {
	if c.kind != recoverKV {
		return nil, nil
	}
	// The reservations must fit, although the spaces stay empty.
	if err := c.restartAll(func(int) string { return "memory-limit = 23GiB, log-level = INFO" }); err != nil {
		return nil, err
	}
	var script strings.Builder
	for i := 0; i < idleSpaces; i++ {
		fmt.Fprintf(&script, "space create s%d --quota 16MiB\n", i)
	}
	shell := command(c.program, "shell", "--timeout", "60", "--contact", c.contacts())
	shell.Stdin = strings.NewReader(script.String())
	if text, err := shell.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%w: %s", err, regexp.MustCompile("recoverkv: .*").Find(text))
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
		more, err := c.awaitSpaces(fmt.Sprint(idleSpaces, " spaces, ", step.title), step.state, begun)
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

// awaitSpaces waits until every space has a sequencer and this state.
func (c *cluster) awaitSpaces(title, state string, begun time.Time) ([]figure, error) {
	leader := c.leader
	earlier, _ := os.ReadFile(c.logFile(leader))
	calls := startTraffic(c.clients[leader])
	defer calls.stop("")
	settled := regexp.MustCompile(`(?im)^s\d+ +` + state + ` .*\*`)
	for sleep(2 * time.Second) {
		list, _ := output(command(c.program, "space", "list", "--contact", c.contacts()))
		if count := len(settled.FindAllString(list, -1)); count == idleSpaces {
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
