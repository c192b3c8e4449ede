package main

import (
	"fmt"
	"strconv"
	"strings"
)

// actorKills kills each node in turn, under one caller who puts, waits for the watch event, and gets.
func actorKills(c *cluster) ([]figure, error) {
	if c.kind != recoverKV {
		return nil, nil
	}
	figures := []figure{lower("Longest call (ms), kill -9 of any node", 0), lower("Longest wait for an event (ms)", 0)}
	err := enableActors(c)
	for node := 0; node < members && err == nil; node++ {
		var longest []float64
		longest, err = runActorProgram(c, len(figures), "kill", fmt.Sprint(c.processes[node].Process.Pid))
		for i, value := range longest {
			if value > figures[i].value {
				figures[i].value = value
			}
		}
		if c.kill(node); err == nil {
			err = c.start(node)
		}
	}
	return figures, err
}

func (c *cluster) actorPort(i int) int { return c.port + 1000 + i }

func (c *cluster) actorAddresses() string {
	scheme, addresses := "akka.tcp", make([]string, members)
	if clientTLS != nil {
		scheme = "akka.ssl.tcp"
	}
	for i := range addresses {
		addresses[i] = fmt.Sprintf("%s://recoverkv@127.0.0.1:%d/user/store", scheme, c.actorPort(i))
	}
	return strings.Join(addresses, ",")
}

func enableActors(c *cluster) error {
	c.settings = func(i int) string { return fmt.Sprintf("actors { enabled = on, port = %d }", c.actorPort(i)) }
	for i := 0; i < members; i++ {
		c.kill(i)
		if err := c.start(i); err != nil {
			return err
		}
	}
	return c.findLeader()
}

// runActorProgram runs specs/RecoverKV.Applications/ActorLoad.cs, and returns the numbers that it prints.
func runActorProgram(c *cluster, count int, arguments ...string) (numbers []float64, err error) {
	program, err := application(append([]string{"load", c.actorAddresses()}, arguments...)...)
	if err != nil {
		return nil, err
	}
	text, err := output(program)
	for _, field := range strings.Fields(text) {
		if number, err := strconv.ParseFloat(field, 64); err == nil {
			numbers = append(numbers, number)
		}
	}
	if err == nil && len(numbers) != count {
		return nil, fmt.Errorf("expected %d numbers, got %q", count, text)
	}
	return numbers, err
}
