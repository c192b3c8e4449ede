package main

import (
	"context"
	"fmt"
	"math/rand"
	"os"
	"path/filepath"
	"time"
)

// The size of a typical object of Kubernetes.
const bulkValueBytes = 15000

// bulkData puts new keys with large values, and then saves and restores them. etcd's backup is its snapshot.
func bulkData(c *cluster) ([]figure, error) {
	const callers = 16
	count, title := *megabytes*1e6/bulkValueBytes, fmt.Sprint(" of ", number(float64(*megabytes)), " MB")
	text := make([]byte, bulkValueBytes+count)
	for i := range text {
		text[i] = byte('a' + rand.Intn(26))
	}
	clients, err := spread(c, callers)
	if err != nil {
		return nil, err
	}
	before, begun := c.usage(), time.Now()
	if _, err := measure(callers, count, func(ctx context.Context, i int) error {
		_, err := clients[i%callers].Put(ctx, key(i), string(text[i:i+bulkValueBytes]))
		return err
	}); err != nil {
		return nil, err
	}
	figures := []figure{{
		name: "Puts/s of 15 kB, 16 callers", value: float64(count) / time.Since(begun).Seconds(),
		cost: c.usagePer(float64(count), before),
	}}

	etcdctl, file, restored := "etcdctl", c.file("saved"), c.file("restored")
	backup := []string{c.program, "backup", file, "--contact", c.contacts()}
	restore := []string{c.program, "restore", file, restored, "--nodes", "n0"}
	if c.kind == etcd {
		etcdctl = filepath.Join(filepath.Dir(c.program), etcdctl)
	}
	snapshot := []string{etcdctl, "snapshot", "save", file, "--endpoints", c.clientURL(0)}
	if c.kind == etcd {
		backup = snapshot
		etcdutl := filepath.Join(filepath.Dir(c.program), "etcdutl")
		restore = []string{etcdutl, "snapshot", "restore", file, "--data-dir", restored}
	}
	for _, step := range []struct {
		name string
		line []string
	}{{"`etcdctl snapshot save`", snapshot}, {"Backup", backup}, {"Restore of one node", restore}} {
		if step.name == "Backup" {
			_ = os.Remove(file)
		}
		c.settle()
		if _, err := output(command("sync")); err != nil {
			return nil, err
		}
		begun := time.Now()
		if _, err := output(command(step.line[0], step.line[1:]...)); err != nil {
			return nil, err
		}
		figures = append(figures, lower(step.name+title+" (s)", time.Since(begun).Seconds()))
	}
	return figures, nil
}
