package main

import (
	"context"
	"fmt"
	"math/rand"
	"strings"
	"time"
)

// dataset is keys with values of one size. The seed draws both numbers, within a fifth of the usual ones.
type dataset struct {
	prefix      string
	keys, bytes int
	value       string
}

var (
	smallKeys = &dataset{prefix: "small/", keys: 50000, bytes: 100}
	largeKeys = &dataset{prefix: "large/", keys: 2000, bytes: 15000}
	hugeKey   = &dataset{prefix: "huge/", keys: 1, bytes: 1000000}
	// Nothing reads these.
	mediumKeys  = &dataset{prefix: "medium/", keys: 2000, bytes: 2000}
	biggerKeys  = &dataset{prefix: "bigger/", keys: 100, bytes: 100000}
	deletedKeys = &dataset{prefix: "deleted/", keys: 25000, bytes: 100}
)

// The keys of a short range, of a page, and of a transaction; the watches of the load watches, and of fan-out.
const rangeKeys, pageKeys, txnKeys, createdWatches, sharingWatches = 100, 500, 64, 2000, 30

func drawSizes(seed int64) {
	random := rand.New(rand.NewSource(seed))
	near := func(usual int) int { return usual*4/5 + random.Intn(usual*2/5+1) }
	for _, d := range []*dataset{smallKeys, largeKeys, hugeKey, mediumKeys, biggerKeys, deletedKeys} {
		if d.bytes = near(d.bytes); d.keys > 1 {
			d.keys = near(d.keys)
		}
		// Letters pass through a command line.
		value := make([]byte, d.bytes)
		for i := range value {
			value[i] = byte('a' + random.Intn(26))
		}
		d.value = string(value)
	}
}

func (d *dataset) key(i int) string { return fmt.Sprintf("%s%010d", d.prefix, i) }
func (d *dataset) anyKey() string   { return d.key(rand.Intn(d.keys)) }

// load is one kind of call. Its title may have {keys} and {bytes}.
type load struct {
	name, title string
	// Selects the code of each interface.
	operation string
	data      *dataset
	callers   int
	// The interfaces that have it, beside etcd's gRPC.
	others string
}

const dotnet = "native local remote "

// loads that only read come first, so that they find the same data in each store.
var loads = []load{
	{"get-1", "get of {bytes} B", "get", smallKeys, 1, dotnet + "json original command"},
	{"get-16", "get of {bytes} B", "get", smallKeys, 16, dotnet + "json original"},
	{"get-256", "get of {bytes} B", "get", smallKeys, 256, dotnet},
	{"get-large", "get of {bytes} B", "get", largeKeys, 16, dotnet + "original"},
	{"get-huge", "get of {bytes} B", "get", hugeKey, 1, dotnet + "json command"},
	{"stale-1", "serializable get", "stale", smallKeys, 1, dotnet},
	{"stale-64", "serializable get", "stale", smallKeys, 64, ""},
	{"range", fmt.Sprint("range of ", rangeKeys, " keys"), "range", smallKeys, 4, dotnet + "json"},
	{"list-small", "list of {keys} keys of {bytes} B", "list", smallKeys, 1, dotnet + "json command"},
	{"list-large", "list of {keys} keys of {bytes} B", "list", largeKeys, 1, "native"},
	{"page", fmt.Sprint("page of ", pageKeys, " keys of {bytes} B"), "page", largeKeys, 1, ""},
	{"keys", "list of {keys} keys without values", "keys", smallKeys, 1, ""},
	{"count-now", "count of {keys} keys", "count", smallKeys, 1, dotnet + "command"},
	{"count-past", "count of {keys} keys at a past revision", "count-past", smallKeys, 1, ""},
	{"newest", "newest of {keys} keys", "newest", smallKeys, 1, ""},
	{"sorted", "{keys} keys sorted by revision", "sorted", smallKeys, 1, ""},
	{"filter", "{keys} keys filtered by revision", "filter", smallKeys, 1, ""},
	{"txn-gets", fmt.Sprint("transaction of ", txnKeys, " gets"), "txn-gets", smallKeys, 4, ""},
	{"hash", "`HashKV`", "hash", smallKeys, 1, ""},
	{"status", "status", "status", smallKeys, 1, ""},
	{"members", "member list", "members", smallKeys, 1, "command"},
	{"connect", "connect and get", "connect", smallKeys, 1, ""},
	{"keep-alive", "keep-alive", "keep-alive", smallKeys, 16, dotnet},
	{"time-to-live", "a lease's time to live", "time-to-live", smallKeys, 1, dotnet},
	{"watch-create", fmt.Sprint("creating ", createdWatches, " watches"), "watches", smallKeys, 1, ""},
	{"watch-catch-up", "watch that catches up with {keys} events", "catch-up", smallKeys, 1, ""},
	{"put-1", "put of {bytes} B", "put", smallKeys, 1, dotnet + "json original command"},
	{"put-16", "put of {bytes} B", "put", smallKeys, 16, dotnet + "json original"},
	{"put-256", "put of {bytes} B", "put", smallKeys, 256, dotnet},
	{"txn-puts", fmt.Sprint("transaction of ", txnKeys, " puts"), "txn-puts", smallKeys, 4, dotnet},
	{"update", "compare and put of {bytes} B", "update", mediumKeys, 16, dotnet},
	{"stm", "STM on 8 keys", "stm", smallKeys, 8, ""},
	{"delete-1", "put and delete", "delete", smallKeys, 1, dotnet},
	{"delete-range", "delete of {keys} keys", "delete-range", deletedKeys, 1, ""},
	{"lease-1", "lease grant and revoke", "lease", smallKeys, 1, dotnet},
	{"lease-16", "lease grant and revoke", "lease", smallKeys, 16, ""},
	{"lease-keys", "revoke with {keys} keys", "revoke-keys", deletedKeys, 1, ""},
	{"lock-1", "lock and unlock", "lock", smallKeys, 1, "native"},
	{"lock-16", "lock and unlock", "lock", smallKeys, 16, ""},
	{"watch-event", "put until its event", "event", smallKeys, 1, "native"},
	{"watch-fan-out", fmt.Sprint("put of {bytes} B to ", sharingWatches, " watches"), "fan-out", largeKeys, 1, ""},
	{"put-large", "put of {bytes} B", "put", largeKeys, 16, dotnet + "original"},
	{"put-bigger", "put of {bytes} B", "put", biggerKeys, 4, ""},
	{"put-huge", "put of {bytes} B", "put", hugeKey, 1, dotnet + "json"},
}

// driver measures a load through one interface, and returns its calls per second and the nodes' cost of one.
type driver func(*callers, load) (float64, usage, error)

// interfaces have the driver of each store. That of etcd makes its nearest call.
var interfaces = []struct {
	name, title     string
	recoverKV, etcd driver
}{
	{"etcd", "etcd's gRPC", driveEtcd, driveEtcd},
	{"json", "etcd's JSON", driveJSON, driveJSON},
	{"native", "Native client", driveDotnet("native"), driveLeader},
	{"local", "Local actor", driveDotnet("local"), driveLeader},
	{"remote", "Remote actor", driveDotnet("remote"), driveLeader},
	{"original", "The original's gRPC", driveOriginal, driveEtcd},
	{"command", "Command line", driveCommand, driveCommand},
}

func callRows() (all []row) {
	for _, l := range loads {
		for _, via := range interfaces {
			if l, via := l, via; via.name == "etcd" || strings.Contains(l.others, via.name) {
				run := func(c *cluster) ([]figure, error) {
					if c.kind == etcd {
						return measureLoad(c, l, via.title, via.etcd)
					}
					return measureLoad(c, l, via.title, via.recoverKV)
				}
				all = append(all, row{name: "calls-" + via.name + "-" + l.name, run: run, shared: true, byName: true,
					prepare: startCallers})
			}
		}
	}
	return all
}

func measureLoad(c *cluster, l load, via string, drive driver) (_ []figure, err error) {
	sizes := strings.NewReplacer("{keys}", whole(l.data.keys), "{bytes}", whole(l.data.bytes))
	result := figure{name: via + ": " + sizes.Replace(l.title)}
	if l.callers > 1 {
		result.name += fmt.Sprint(", ", l.callers, " callers")
	}
	result.value, result.cost, err = drive(c.callers, l)
	return []figure{result}, err
}

func whole(count int) string { return strings.Split(number(float64(count)), ".")[0] }

// repeat measures a call after a lead-in, which is longer the first time that a JIT compiler may see it.
func (c *callers) repeat(l load, via string, next call) (float64, usage, error) {
	if _, _, err := timed(c.cluster, l.callers, c.leadIn(l, via, c.managed), next); err != nil {
		return 0, usage{}, err
	}
	return timed(c.cluster, l.callers, duration(*seconds), next)
}

// once measures a call that uses up what was prepared for it.
func (c *callers) once(ctx context.Context, only call) (float64, usage, error) {
	c.settle()
	before, start := c.usage(), time.Now()
	err := only(ctx, 0)
	return 1 / time.Since(start).Seconds(), c.usagePer(1, before), err
}

func (c *callers) leadIn(l load, via string, isManaged bool) time.Duration {
	if name := via + l.operation; isManaged && !c.compiled[name] {
		c.compiled[name] = true
		return duration(*warmup / 6)
	}
	return duration(*seconds / 8)
}

func expect(what string, got, expected int, err error) error {
	if err == nil && got != expected {
		return fmt.Errorf("%s: expected %d, got %d", what, expected, got)
	}
	return err
}
