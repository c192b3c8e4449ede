package main

import (
	"context"
	"fmt"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/logutil"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

const password = "only for this benchmark"

func connect(urls ...string) (*clientv3.Client, error) { return connectAs("", urls...) }

// connectAs reconnects every 20 ms, so that gRPC's backoff does not count as etcd's restart time.
func connectAs(user string, urls ...string) (*clientv3.Client, error) {
	retry := backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1, MaxDelay: 20 * time.Millisecond}
	option := grpc.WithConnectParams(grpc.ConnectParams{Backoff: retry, MinConnectTimeout: time.Second})
	// The client would log each retry while the nodes start.
	quiet := logutil.DefaultZapLoggerConfig
	quiet.OutputPaths = nil
	return clientv3.New(clientv3.Config{Endpoints: urls, DialOptions: []grpc.DialOption{option}, LogConfig: &quiet,
		Username: user, Password: password, TLS: clientTLS})
}

// spread opens clients whose connections lead to the nodes of -at in turn. A single client has all their endpoints, and
// takes turns itself.
func spread(c *cluster, count int) ([]*clientv3.Client, error) {
	var urls []string
	for _, i := range c.targets() {
		urls = append(urls, c.clientURL(i))
	}
	clients := make([]*clientv3.Client, count)
	for i := range clients {
		endpoints := urls
		if count > 1 {
			endpoints = []string{urls[i%len(urls)]}
		}
		client, err := connectAs(c.user, endpoints...)
		if err != nil {
			return nil, err
		}
		clients[i], c.others = client, append(c.others, client)
	}
	return clients, nil
}

// Keys have 16 bytes and values 100, as in `recoverkv bench`.
func key(i int) string   { return fmt.Sprintf("bench/%010d", i) }
func value(i int) string { return fmt.Sprintf("%0100d", i) }

func put(ctx context.Context, client *clientv3.Client, i int) error {
	_, err := client.Put(ctx, key(i), value(i))
	return err
}

// get is linearizable, which is etcd's default.
func (c *cluster) get(ctx context.Context, client *clientv3.Client, i int) error {
	found, err := client.Get(ctx, key(i))
	if err == nil && c.kind != minimal && (len(found.Kvs) != 1 || string(found.Kvs[0].Value) != value(i)) {
		return fmt.Errorf("%s does not have the value that was written", key(i))
	}
	return err
}

// measure runs count calls in a closed loop.
func measure(callers, count int, call func(context.Context, int) error) (operation, error) {
	ctx, cancel := context.WithTimeout(running, 15*time.Minute+duration(*warmup+*seconds))
	defer cancel()
	times := make([]float64, count)
	failures := make(chan error, callers)
	var next int64
	var running sync.WaitGroup
	start := time.Now()
	for caller := 0; caller < callers; caller++ {
		running.Add(1)
		go func() {
			defer running.Done()
			for i := int(atomic.AddInt64(&next, 1) - 1); i < count; i = int(atomic.AddInt64(&next, 1) - 1) {
				begun := time.Now()
				if err := call(ctx, i); err != nil {
					failures <- err
					return
				}
				times[i] = time.Since(begun).Seconds() * 1000
			}
		}()
	}
	running.Wait()
	perSecond := float64(count) / time.Since(start).Seconds()
	close(failures)
	sort.Float64s(times)
	return operation{PerSecond: perSecond, Latency: latency{times[count/2], times[count*99/100]}}, <-failures
}

// fill writes the keys from first up to end, in transactions of batch puts.
func fill(client *clientv3.Client, first, end, batch int) error {
	_, err := measure(256, (end-first)/batch, func(ctx context.Context, i int) error {
		puts := make([]clientv3.Op, batch)
		for j := range puts {
			puts[j] = clientv3.OpPut(key(first+i*batch+j), value(first+i*batch+j))
		}
		_, err := client.Txn(ctx).Then(puts...).Commit()
		return err
	})
	return err
}

// awaitGet repeats a get until it succeeds, for at most ten minutes.
func (c *cluster) awaitGet(client *clientv3.Client, i int) error {
	for end := time.Now().Add(10 * time.Minute); ; sleep(10 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(running, 100*time.Millisecond)
		err := c.get(ctx, client, i)
		cancel()
		if err == nil || running.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}
