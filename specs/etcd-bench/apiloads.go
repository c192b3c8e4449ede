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

// putsAndGets writes new keys, and then reads random ones of them.
func putsAndGets(name string, callers, connections int) apiLoad {
	return func(c *cluster, duration time.Duration) (figures, error) {
		clients, err := toLeader(c, connections)
		if err != nil {
			return nil, err
		}
		var written int64
		puts, err := timed(c, callers, duration, func(ctx context.Context, caller int) error {
			return put(ctx, clients[caller%connections], int(atomic.AddInt64(&written, 1)-1))
		})
		if err != nil {
			return nil, err
		}
		gets, err := timed(c, callers, duration, func(ctx context.Context, caller int) error {
			return get(ctx, clients[caller%connections], rand.Intn(int(written)))
		})
		return figures{"puts/s, " + name: puts, "gets/s, " + name: gets}, err
	}
}

// kubernetesUpdates replaces objects of 2 KB as kube-apiserver does. Each update is seen by one of 100 watches.
func kubernetesUpdates(c *cluster, duration time.Duration) (figures, error) {
	const callers, watches = 256, 100
	clients, err := toLeader(c, 8)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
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
	result, err := timed(c, callers, duration, func(ctx context.Context, caller int) error {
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
	})
	for end := time.Now().Add(30 * time.Second); err == nil && atomic.LoadInt64(&events) != updates; {
		if time.Sleep(10 * time.Millisecond); time.Now().After(end) {
			err = fmt.Errorf("the watches got %d events for %d updates", atomic.LoadInt64(&events), updates)
		}
	}
	return figures{"Kubernetes updates/s, 256 callers, 100 watches": result}, err
}

// pagedLists lists 250,000 and then 1,000,000 keys in pages of 500 at one revision, while one caller overwrites them.
func pagedLists(c *cluster, duration time.Duration) (figures, error) {
	clients, err := toLeader(c, 2)
	if err != nil {
		return nil, err
	}
	result, stored := figures{}, 0
	for _, keys := range []int{250000, 1000000} {
		if err := fill(clients[0], stored, keys, 100); err != nil {
			return nil, err
		}
		stored = keys
		// Both stores write a snapshot after the fill.
		time.Sleep(duration)
		ctx, cancel := context.WithCancel(context.Background())
		go func(keys int) {
			for put(ctx, clients[1], rand.Intn(keys)) == nil {
			}
		}(keys)
		listed, err := list(c, clients[0], keys, 4*duration)
		cancel()
		if err != nil {
			return nil, err
		}
		result[fmt.Sprintf("keys/s, list of %d in pages of 500", keys)] = listed
	}
	return result, nil
}

// list reads all keys once. Its CPU figures are per page. A list that takes longer than the limit is timed for its
// first pages only.
func list(c *cluster, client *clientv3.Client, keys int, limit time.Duration) (rate, error) {
	server, own, start := c.cpuTime(), ownCPUTime(), time.Now()
	from, revision, read, pages := "bench/", int64(0), 0, 0.0
	for ; read < keys && time.Since(start) < limit; pages++ {
		page, err := client.Get(context.Background(), from,
			clientv3.WithRange("bench0"), clientv3.WithLimit(500), clientv3.WithRev(revision))
		if err != nil {
			return rate{}, err
		}
		if page.Count != int64(keys-read) || string(page.Kvs[0].Key) != key(read) {
			return rate{}, fmt.Errorf("the page after %d keys is wrong", read)
		}
		if revision == 0 {
			revision = page.Header.Revision
		}
		from, read = string(page.Kvs[len(page.Kvs)-1].Key)+"\x00", read+len(page.Kvs)
	}
	return rate{float64(read) / time.Since(start).Seconds(),
		float64((c.cpuTime() - server).Microseconds()) / pages, float64((ownCPUTime() - own).Microseconds()) / pages}, nil
}
