package main

import (
	"fmt"
	"os"
)

// warmClusters are those of the shared rows. They run side by side, so that the stores can take turns within seconds,
// and a change in the machine's speed affects all of them alike.
type warmClusters map[*store]*cluster

func compare(stores []*store, selected []row) error {
	warm := warmClusters{}
	defer warm.stop()
	printSetup(stores)
	for i, r := range selected {
		if i == 0 || r.bench != "" && selected[i-1].bench == "" {
			printHeader(stores, r)
		}
		if !r.shared || i > 0 && (r.prepare == nil) != (selected[i-1].prepare == nil) {
			warm.stop()
		}
		if err := warm.start(stores, r); err != nil {
			return err
		}
		results := make([]series, len(stores))
		for round := 0; round < *rounds; round++ {
			for turn := range stores {
				next := (round + turn) % len(stores)
				s := stores[next]
				figures, err := measureRow(r, s, warm[s])
				if err == nil {
					err = running.Err()
				}
				if err != nil {
					return fmt.Errorf("%s, %s: %w", s.name, r.name, err)
				}
				if figures != nil {
					fmt.Fprintf(os.Stderr, "%s, round %d, %s: %s\n", r.name, round+1, s.name, number(figures[0].value))
					results[next] = append(results[next], figures)
				}
			}
		}
		fmt.Print(lines(r, results))
	}
	return nil
}

// measureRow starts a cluster if it gets none. It returns no figures if the store cannot run the row.
func measureRow(r row, s *store, c *cluster) (figures []figure, err error) {
	switch {
	case s.kind == recoverKV && r.bench != "":
		return runBench(r, s)
	case r.run == nil || s.kind == minimal && !r.minimal:
		return nil, nil
	case c == nil:
		if c, err = startCluster(s, r.etcdFlags); err != nil {
			return nil, err
		}
		defer c.stop()
	default:
		defer c.settle()
	}
	if err := c.findLeader(); err != nil {
		return nil, c.withLogs(err)
	}
	if *hold != "" {
		pid := func(i int) int { return c.processes[(c.leader+i)%members].Process.Pid }
		fmt.Fprintf(os.Stderr, "leader=%d follower=%d other_follower=%d\n", pid(0), pid(1), pid(2))
	}
	figures, err = r.run(c)
	return figures, c.withLogs(err)
}

func (warm warmClusters) start(stores []*store, r row) error {
	if !r.shared {
		return nil
	} else if r.prepare == nil {
		r.prepare = warmUp
	}
	for _, s := range stores[len(warm):] {
		c, err := startCluster(s, "--quota-backend-bytes 8000000000")
		if err == nil {
			warm[s] = c
			err = c.withLogs(r.prepare(c))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		c.settle()
	}
	return nil
}

func (warm warmClusters) stop() {
	for s, c := range warm {
		c.stop()
		delete(warm, s)
	}
}
