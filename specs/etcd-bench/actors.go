package main

import (
	"context"
	"fmt"
	"math/rand"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
)

// actorLoads are in the order in which they run. Each load of gets reads what the puts of its size have written.
var actorLoads = []struct {
	kind           string
	callers, bytes int
}{
	{"puts", 256, 100}, {"puts", 16, 100}, {"puts", 1, 100}, {"gets", 256, 100}, {"gets", 16, 100}, {"gets", 1, 100},
	{"puts", 16, 15000}, {"gets", 16, 15000},
}

var actorProgram string

// actorCalls has one client in one process: RecoverKV's cluster actor, or etcd's client at the leader, which is its
// fastest node.
func actorCalls(c *cluster) (figures []figure, err error) {
	arguments := []string{"calls", fmt.Sprint(*warmup), fmt.Sprint(*seconds)}
	for _, load := range actorLoads {
		name := fmt.Sprintf("%s/s, %d callers, %d bytes", load.kind, load.callers, load.bytes)
		figures = append(figures, figure{name: name})
		arguments = append(arguments, fmt.Sprintf("%s:%d:%d", load.kind, load.callers, load.bytes))
	}
	if c.kind == recoverKV {
		if err := enableActors(c); err != nil {
			return nil, err
		}
		rates, err := runActorProgram(c, len(figures), arguments...)
		for i := range rates {
			figures[i].value = rates[i]
		}
		return figures, err
	}
	client, written := c.clients[c.leader], map[int]*int64{}
	if err := warmUpLikeBench(c, client, 16); err != nil {
		return nil, err
	}
	for i, load := range actorLoads {
		if written[load.bytes] == nil {
			written[load.bytes] = new(int64)
		}
		count, text := written[load.bytes], strings.Repeat("v", load.bytes)
		name := func(n int64) string { return fmt.Sprintf("%05d/%010d", load.bytes, n) }
		figures[i].value, _, err = timed(c, load.callers, duration(*seconds), func(ctx context.Context, _ int) error {
			if load.kind == "puts" {
				_, err := client.Put(ctx, name(atomic.AddInt64(count, 1)), text)
				return err
			}
			found, err := client.Get(ctx, name(1+rand.Int63n(*count)))
			if err == nil && (len(found.Kvs) != 1 || len(found.Kvs[0].Value) != load.bytes) {
				err = fmt.Errorf("a key does not have the value that was written")
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return figures, nil
}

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
	if actorProgram == "" {
		project := filepath.Join(os.Getenv("RECOVERKV_CHECKOUT"), "specs", "RecoverKV.Applications")
		build := command("dotnet", "build", project, "-c", "Release", "--disable-build-servers")
		if _, err := output(build); err != nil {
			return nil, err
		}
		actorProgram = filepath.Join(project, "bin", "Release", "net10.0", "RecoverKV.Applications.dll")
	}
	var addresses []string
	for i := 0; i < members; i++ {
		addresses = append(addresses, fmt.Sprintf("akka.tcp://recoverkv@127.0.0.1:%d/user/store", c.actorPort(i)))
	}
	arguments = append([]string{actorProgram, "load", strings.Join(addresses, ",")}, arguments...)
	text, err := output(command("dotnet", arguments...))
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
