package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// callPause separates a caller's calls, and the attempts of a call.
const callPause = 5 * time.Millisecond

// traffic is four callers for each client, which put and get in turn until they are stopped.
type traffic struct {
	sync.Mutex
	since   time.Time
	longest time.Duration
	calls   int
	failed  int
	end     context.CancelFunc
	callers sync.WaitGroup
}

func startTraffic(clients ...*clientv3.Client) *traffic {
	ctx, end := context.WithCancel(running)
	t := &traffic{since: time.Now(), end: end}
	for i := 0; i < 4*len(clients); i++ {
		t.callers.Add(1)
		go t.call(ctx, clients[i/4], i)
	}
	return t
}

func (t *traffic) call(ctx context.Context, client *clientv3.Client, caller int) {
	defer t.callers.Done()
	for i := caller; ctx.Err() == nil; i++ {
		op, begun := clientv3.OpGet(key(caller)), time.Now()
		if i%2 == 0 {
			op = clientv3.OpPut(key(caller), value(i))
		}
		limited, cancel := context.WithTimeout(running, 15*time.Second)
		err := retried(limited, *retryAfter, func(attempt context.Context) error {
			_, err := client.Do(attempt, op)
			return err
		})
		cancel()
		t.record(begun, err)
		sleep(callPause)
	}
}

// retried repeats a call until it succeeds or ctx ends, and abandons each attempt after limit. With a limit of 0, it
// makes one attempt.
func retried(ctx context.Context, limit time.Duration, call func(context.Context) error) error {
	if limit == 0 {
		return call(ctx)
	}
	for {
		attempt, cancel := context.WithTimeout(ctx, limit)
		err := call(attempt)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(callPause)
	}
}

func (t *traffic) record(begun time.Time, err error) {
	t.Lock()
	defer t.Unlock()
	if begun.Before(t.since) {
		begun = t.since
	}
	if t.calls++; time.Since(begun) > t.longest {
		t.longest = time.Since(begun)
	}
	if err != nil {
		if t.failed++; t.failed <= 3 {
			fmt.Fprintln(os.Stderr, time.Now().Format("15:04:05.000"), "a call failed:", err)
		}
	}
}

// reset forgets the calls so far.
func (t *traffic) reset() {
	t.Lock()
	defer t.Unlock()
	t.since, t.longest, t.calls, t.failed = time.Now(), 0, 0, 0
}

// stop waits for the calls in flight.
func (t *traffic) stop(title string) []figure {
	t.end()
	t.callers.Wait()
	return []figure{
		{name: title + ": longest call (ms)", value: t.longest.Seconds() * 1000, lowerIsBetter: true},
		{name: title + ": failed calls", value: float64(t.failed), lowerIsBetter: true},
	}
}
