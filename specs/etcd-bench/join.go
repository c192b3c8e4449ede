package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// etcd refuses a change until its members have been connected for this long. RecoverKV gets the same pause.
const beforeChange = 5 * time.Second

var peakLine = regexp.MustCompile(`VmHWM:\s+(\d+)`)

// join measures the time from the start of a fourth node's process to its first linearizable read: first in an idle
// cluster, and then, after its removal, beside callers that put.
func join(size string, keys, valueBytes int) row {
	run := func(c *cluster) ([]figure, error) {
		if err := fillWith(c.clients[0], keys, valueBytes); err != nil {
			return nil, err
		}
		if err := truncateJournals(c); err != nil {
			return nil, err
		}
		idle, err := joinOnce(c, size, keys, 0)
		if err == nil {
			err = removeJoined(c)
		}
		if err != nil {
			return nil, err
		}
		loaded, err := joinOnce(c, size+", 4 callers", keys, 4)
		return append(idle, loaded...), err
	}
	// The new member must copy a snapshot, and not replay the whole log.
	return row{name: "join", run: run, etcdFlags: "--snapshot-count 1000 --quota-backend-bytes 8000000000"}
}

// fillWith writes at least 10,000 transactions, which is more than etcd keeps in its log. A usual key follows them.
func fillWith(client *clientv3.Client, keys, valueBytes int) error {
	batch := 100
	if keys < 1000000 {
		batch = keys / 10000
	}
	_, err := measure(32, keys/batch, func(ctx context.Context, i int) error {
		puts := make([]clientv3.Op, batch)
		for j := range puts {
			puts[j] = clientv3.OpPut(key(i*batch+j), fmt.Sprintf("%0*d", valueBytes, i*batch+j))
		}
		_, err := client.Txn(ctx).Then(puts...).Commit()
		return err
	})
	if err != nil {
		return err
	}
	return put(running, client, keys)
}

func joinOnce(c *cluster, title string, lastKey, callers int) ([]figure, error) {
	if err := prepareJoin(c); err != nil {
		return nil, err
	}
	client, err := connect(c.clientURL(members))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	stop := keepPutting(c, callers)
	start := time.Now()
	if err = c.start(members); err == nil {
		err = c.awaitGet(client, lastKey)
	}
	seconds := time.Since(start).Seconds()
	longest, failure := stop()
	if err != nil {
		return nil, fmt.Errorf("the new node does not serve: %w", err)
	}
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.processes[members].Process.Pid))
	figures := []figure{
		{name: "Seconds until a new node serves, " + title, value: seconds, lowerIsBetter: true},
		{name: "Its peak resident MB", value: sum(peakLine, status) * 1024 / 1e6, lowerIsBetter: true},
	}
	if callers > 0 {
		figures = append(figures, figure{name: "The longest put meanwhile (ms)", value: longest, lowerIsBetter: true})
	}
	return figures, failure
}

// keepPutting returns the function that stops the callers, and gives their longest call in milliseconds.
func keepPutting(c *cluster, callers int) func() (float64, error) {
	type outcome struct {
		longest time.Duration
		err     error
	}
	ctx, cancel := context.WithCancel(running)
	outcomes := make(chan outcome, callers)
	for caller := 0; caller < callers; caller++ {
		go func(i int) {
			var own outcome
			for ctx.Err() == nil && own.err == nil {
				begun := time.Now()
				if own.err = put(running, c.clients[i%members], i); time.Since(begun) > own.longest {
					own.longest = time.Since(begun)
				}
			}
			outcomes <- own
		}(caller)
	}
	return func() (longest float64, err error) {
		cancel()
		for caller := 0; caller < callers; caller++ {
			one := <-outcomes
			if longest = math.Max(longest, one.longest.Seconds()*1000); one.err != nil {
				err = one.err
			}
		}
		return longest, err
	}
}

// truncateJournals makes RecoverKV send a checkpoint.
func truncateJournals(c *cluster) error {
	if c.kind != recoverKV {
		return nil
	}
	_, err := output(command(c.program, "checkpoint", "--timeout", "300", "--contact",
		fmt.Sprintf("127.0.0.1:%d", c.peerPort(0))))
	return err
}

// prepareJoin adds etcd's member. A node of RecoverKV adds itself, within the measured time.
func prepareJoin(c *cluster) error {
	if sleep(beforeChange); c.kind == recoverKV {
		return nil
	}
	_, err := c.clients[0].MemberAdd(running, []string{c.peerURL(members)})
	return err
}

func removeJoined(c *cluster) error {
	err := c.remove(members)
	c.kill(members)
	if err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(c.dir, fmt.Sprintf("n%d", members)))
}

// remove asks another node to remove this one.
func (c *cluster) remove(i int) error {
	client := c.clients[(i+1)%members]
	status, err := client.Status(running, c.clientURL(i))
	if err == nil {
		_, err = client.MemberRemove(running, status.Header.MemberId)
	}
	return err
}

func addMember(e *event) error {
	// The callers overwrite the first keys.
	const marker = 1000
	if err := put(running, e.clients[e.leader], marker); err != nil {
		return err
	}
	defer sleep(3 * time.Second)
	_, err := joinOnce(e.cluster, "", marker, 0)
	return err
}

func removeMember(e *event) error {
	sleep(beforeChange)
	e.reset()
	defer sleep(3 * time.Second)
	return e.remove(e.victim)
}

func moveLeader(e *event) error {
	defer sleep(3 * time.Second)
	status, err := e.clients[e.leader].Status(running, e.clientURL(e.follower()))
	if err == nil {
		_, err = e.clients[e.leader].MoveLeader(running, status.Header.MemberId)
	}
	return err
}
