package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// kubernetesUpdates replaces objects of 2 KB as kube-apiserver does. Each update is seen by one of 100 watches.
func kubernetesUpdates(c *cluster) ([]figure, error) {
	const callers, watches = 256, 100
	clients, err := spread(c, 8)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(running)
	defer cancel()
	var updates, events int64
	for i := 0; i < watches; i++ {
		responses := clients[i%8].Watch(ctx, fmt.Sprintf("/registry/%d/", i),
			clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
		<-responses
		go func() {
			for response := range responses {
				atomic.AddInt64(&events, int64(len(response.Events)))
			}
		}()
	}
	var revisions [callers]int64
	object := strings.Repeat("x", 2000)
	update := func(ctx context.Context, caller int) error {
		name := fmt.Sprintf("/registry/%d/%d", caller%watches, caller)
		response, err := clients[caller%8].Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(name), "=", revisions[caller])).
			Then(clientv3.OpPut(name, object)).Else(clientv3.OpGet(name)).Commit()
		if err != nil {
			return err
		}
		if !response.Succeeded {
			return errors.New("an update had a conflict")
		}
		revisions[caller] = response.Header.Revision
		atomic.AddInt64(&updates, 1)
		return nil
	}
	if _, _, err := timed(c, callers, c.warmupTime(), update); err != nil {
		return nil, err
	}
	rate, cost, err := timed(c, callers, duration(*seconds), update)
	for end := time.Now().Add(30 * time.Second); err == nil && atomic.LoadInt64(&events) != updates; {
		if !sleep(10*time.Millisecond) || time.Now().After(end) {
			err = fmt.Errorf("the watches got %d events for %d updates", atomic.LoadInt64(&events), updates)
		}
	}
	return []figure{{name: "Kubernetes updates/s, 256 callers, 100 watches", value: rate, cost: cost}}, err
}

// pagedLists lists 250,000 and then 1,000,000 keys in pages of 500 at one revision, while one caller overwrites them.
func pagedLists(c *cluster) ([]figure, error) {
	clients, err := spread(c, 2)
	if err != nil {
		return nil, err
	}
	result, stored := []figure{}, 0
	for _, keys := range []int{250000, 1000000} {
		if err := fill(clients[0], stored, keys, 100); err != nil {
			return nil, err
		}
		stored = keys
		// Both stores write a snapshot after the fill.
		sleep(duration(*seconds))
		ctx, cancel := context.WithCancel(running)
		go func(keys int) {
			for put(ctx, clients[1], rand.Intn(keys)) == nil {
			}
		}(keys)
		listed, err := list(c, clients[0], keys, 4*duration(*seconds))
		cancel()
		if err != nil {
			return nil, err
		}
		listed.name = fmt.Sprintf("Keys/s in a list of %s", number(float64(keys)))
		result = append(result, listed)
	}
	return result, nil
}

// list reads all keys once. Its cost is per page. A list that takes longer than the limit is timed for its
// first pages only.
func list(c *cluster, client *clientv3.Client, keys int, limit time.Duration) (figure, error) {
	before, start := c.usage(), time.Now()
	from, revision, read, pages := "bench/", int64(0), 0, 0.0
	for ; read < keys && time.Since(start) < limit; pages++ {
		page, err := client.Get(running, from,
			clientv3.WithRange("bench0"), clientv3.WithLimit(500), clientv3.WithRev(revision))
		if err != nil {
			return figure{}, err
		}
		if page.Count != int64(keys-read) || string(page.Kvs[0].Key) != key(read) {
			return figure{}, fmt.Errorf("the page after %d keys is wrong", read)
		}
		if revision == 0 {
			revision = page.Header.Revision
		}
		from, read = string(page.Kvs[len(page.Kvs)-1].Key)+"\x00", read+len(page.Kvs)
	}
	return figure{value: float64(read) / time.Since(start).Seconds(), cost: c.usagePer(pages, before)}, nil
}
