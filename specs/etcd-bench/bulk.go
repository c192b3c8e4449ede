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

// bulkData puts new keys with large values, and recovers them.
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
	before, written, begun := c.usage(), c.writtenBytes(), time.Now()
	if _, err := measure(callers, count, func(ctx context.Context, i int) error {
		_, err := clients[i%callers].Put(ctx, key(i), string(text[i:i+bulkValueBytes]))
		return err
	}); err != nil {
		return nil, err
	}
	loaded := lower("Load"+title+" in puts of 15 kB, 16 callers (s)", time.Since(begun).Seconds())
	loaded.cost = c.usagePer(float64(count), before)
	c.settle()
	written = (c.writtenBytes() - written) / float64(members*count*bulkValueBytes)
	var largest int64
	for i := 0; i < members; i++ {
		if resident, _ := c.residentBytes(i); resident > largest {
			largest = resident
		}
	}
	figures := []figure{loaded, lower("Bytes that a node writes for each byte put", written),
		lower("Resident MB of the largest node afterwards", float64(largest)/1e6)}
	recovered, err := recoverData(c, title, count)
	return append(figures, recovered...), err
}

// manyKeys does the same with small keys.
func manyKeys(c *cluster) ([]figure, error) {
	if err := fill(c.clients[c.leader], 0, *keyCount, 100); err != nil {
		return nil, err
	}
	return recoverData(c, fmt.Sprint(" of ", number(float64(*keyCount)), " keys"), *keyCount)
}

// recoverData saves and restores the data, restarts a node, and adds one. etcd's backup is its snapshot.
func recoverData(c *cluster, title string, count int) ([]figure, error) {
	var figures []figure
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
		// Without a write, a node would reuse its last checkpoint. awaitGet expects this key.
		if err := put(running, c.clients[0], count); err != nil {
			return nil, err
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
	_, _ = os.Remove(file), os.RemoveAll(restored)

	restart, err := restartFollower(c, count)
	if err != nil {
		return nil, err
	}
	joined, err := joinOnce(c, title[len(" of "):], count, 0)
	return append(append(figures, lower("Restart after kill -9 (s)", restart)), joined...), err
}

// restartFollower returns the seconds from the start of its process to its first linearizable read.
func restartFollower(c *cluster, lastKey int) (float64, error) {
	if err := c.findLeader(); err != nil {
		return 0, err
	}
	follower := c.follower()
	c.kill(follower)
	client, err := connect(c.clientURL(follower))
	if err != nil {
		return 0, err
	}
	defer client.Close()
	begun := time.Now()
	if err = c.start(follower); err == nil {
		err = c.awaitGet(client, lastKey)
	}
	return time.Since(begun).Seconds(), err
}
