package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	"go.etcd.io/etcd/pkg/transport"
)

const restarts = 30

// rollingRestarts restarts the nodes in turn, with TLS. The default space and another one each have a client with
// default options on all endpoints, which makes calls, watches them and holds a lease. Any loss is an error.
func rollingRestarts(c *cluster) ([]figure, error) {
	if c.kind != recoverKV {
		return nil, nil
	}
	file := func(name string) string { return filepath.Join(c.dir, "tls", name) }
	info := transport.TLSInfo{CertFile: file("app.pem"), KeyFile: file("app.key"), TrustedCAFile: file("authority.pem")}
	admin := func(arguments ...string) error {
		_, err := output(command(c.program, append(arguments, "--contact", c.contacts(), "--cacert",
			info.TrustedCAFile, "--cert", info.CertFile, "--key", info.KeyFile)...))
		return err
	}
	spacePort := c.port + 100
	_, err := output(command(c.program, "certs", file(""), "--client", "app",
		"--node", "n0@127.0.0.1", "--node", "n1@127.0.0.1", "--node", "n2@127.0.0.1"))
	for i, client := range c.clients {
		_ = client.Close()
		c.clients[i] = nil
	}
	if err == nil {
		err = c.killAndStartAll(func(i int) string {
			own := file(fmt.Sprint("n", i))
			return fmt.Sprintf(`tls { mode = on, authority = %q, certificate = "%s.pem", key = "%s.key" }
				etcd { tls = on, space-port-offset = %d }`, info.TrustedCAFile, own, own, i)
		})
	}
	if err == nil {
		err = admin("space", "create", "a", "--etcd-port", fmt.Sprint(spacePort), "--timeout", "60")
	}
	var witnesses []*witness
	for _, port := range []int{c.port, spacePort} {
		if err == nil {
			w := &witness{}
			witnesses, err = append(witnesses, w), w.start(c, info, port)
		}
	}
	if err != nil {
		return nil, err
	}
	calls := startTraffic(c.others...)
	for i := 0; i < restarts && err == nil; i++ {
		err = whileLocksWait(c.others, func() error { return c.restartGracefully(i % members) })
		for end := time.Now().Add(time.Minute); sleep(time.Second) && err == nil; {
			if problem := admin("status", fmt.Sprint("n", i%members)); problem == nil {
				break
			} else if time.Now().After(end) {
				err = problem
			}
		}
	}
	figures := calls.stop(fmt.Sprint(restarts, " graceful restarts"))
	for _, w := range witnesses {
		if err == nil {
			err = w.check()
		}
	}
	if err == nil && calls.failed > 0 {
		err = fmt.Errorf("%d of %d calls failed", calls.failed, calls.calls)
	}
	return append(figures, figure{name: "Calls", value: float64(calls.calls)},
		figure{name: "Warnings in the logs", value: c.countInLogs(` WARN`), lowerIsBetter: true},
		figure{name: "Errors in the logs", value: c.countInLogs(` ERROR`), lowerIsBetter: true}), err
}

// whileLocksWait runs an action while calls of the lock service wait at the nodes.
func whileLocksWait(clients []*clientv3.Client, action func() error) error {
	if len(clients) == 0 {
		sleep(300 * time.Millisecond)
		return action()
	}
	ctx, cancel := context.WithTimeout(running, 30*time.Second)
	defer cancel()
	locks, results := v3lockpb.NewLockClient(clients[0].ActiveConnection()), make(chan error, members)
	holding := func(then func() error) error {
		held, err := locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("lock")})
		if err == nil {
			if err = then(); err == nil {
				_, err = locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: held.Key})
			}
		}
		return err
	}
	err := holding(func() error {
		for i := 0; i < members; i++ {
			go func() { results <- holding(func() error { return nil }) }()
		}
		return whileLocksWait(clients[1:], action)
	})
	for i := 0; i < members && err == nil; i++ {
		err = <-results
	}
	return err
}

func (c *cluster) countInLogs(pattern string) (count float64) {
	for i := 0; i < members; i++ {
		log, _ := os.ReadFile(c.logFile(i))
		count += float64(len(regexp.MustCompile(pattern).FindAll(log, -1)))
	}
	return count
}

// witness holds a lease, and watches all revisions of a key space.
type witness struct {
	client *clientv3.Client
	lease  clientv3.LeaseID
	// The watch has had each revision up to this one, once and in order.
	seen atomic.Int64
}

func (w *witness) start(c *cluster, info transport.TLSInfo, port int) (err error) {
	config := clientv3.Config{}
	for i := 0; i < members; i++ {
		config.Endpoints = append(config.Endpoints, fmt.Sprint("https://127.0.0.1:", port+i))
	}
	if config.TLS, err = info.ClientConfig(); err != nil {
		return err
	}
	if w.client, err = clientv3.New(config); err != nil {
		return err
	}
	c.others = append(c.others, w.client)
	ctx, cancel := context.WithTimeout(running, time.Minute)
	defer cancel()
	grant, err := w.client.Grant(ctx, 5)
	if err != nil {
		return err
	}
	w.lease = grant.ID
	renewals, err := w.client.KeepAlive(running, w.lease)
	if err != nil {
		return err
	}
	go func() {
		for range renewals {
		}
	}()
	// The catalogue's revisions are hidden, so versions show a gap.
	changes := w.client.Watch(
		clientv3.WithRequireLeader(running), "bench/", clientv3.WithPrefix(), clientv3.WithRev(grant.Revision+1))
	go w.follow(changes)
	return nil
}

func (w *witness) follow(changes clientv3.WatchChan) {
	versions := map[string]int64{}
	for response := range changes {
		for _, change := range response.Events {
			name := string(change.Kv.Key)
			if versions[name]++; versions[name] != change.Kv.Version {
				return
			}
			w.seen.Store(change.Kv.ModRevision)
		}
	}
}

func (w *witness) check() error {
	ctx, cancel := context.WithTimeout(running, 10*time.Second)
	defer cancel()
	last, err := w.client.Put(ctx, key(0), "", clientv3.WithLease(w.lease))
	if err != nil {
		return fmt.Errorf("a put with the lease failed: %w", err)
	}
	for w.seen.Load() < last.Header.Revision {
		if sleep(10 * time.Millisecond); ctx.Err() != nil {
			return errors.New("a watch has ended or missed an event")
		}
	}
	return nil
}
