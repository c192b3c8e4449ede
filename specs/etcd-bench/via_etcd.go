package main

import (
	"context"
	"fmt"
	"math/rand"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

// Loads write below this prefix, so that the data of those that read stays as it is.
const written = "written/"

// etcdLoad is one measurement through etcd's Go client. Its context ends its watches and sessions.
type etcdLoad struct {
	*callers
	load
	ctx    context.Context
	client func(caller int) *clientv3.Client
}

func driveEtcd(c *callers, l load) (float64, usage, error) {
	return runEtcdLoad(c, l, func(caller int) *clientv3.Client {
		if l.callers == 1 {
			return c.lone
		}
		return c.spread[caller%connections]
	})
}

// driveLeader has one client at the leader, which is the fastest set-up for the callers of one process.
func driveLeader(c *callers, l load) (float64, usage, error) {
	return runEtcdLoad(c, l, func(int) *clientv3.Client { return c.direct[c.leader] })
}

func runEtcdLoad(c *callers, l load, client func(int) *clientv3.Client) (float64, usage, error) {
	ctx, cancel := context.WithCancel(running)
	defer cancel()
	e := etcdLoad{c, l, ctx, client}
	for _, group := range []func() (call, error){e.read, e.write, e.lease, e.watch} {
		switch next, err := group(); {
		case err != nil:
			return 0, usage{}, err
		case next == nil:
		case l.data == deletedKeys || l.operation == "watches":
			return c.once(ctx, next)
		default:
			return c.repeat(l, "etcd", next)
		}
	}
	return 0, usage{}, fmt.Errorf("no operation %s", l.operation)
}

func (e etcdLoad) read() (call, error) {
	// The client's own methods would connect for each call.
	d, maintenance := e.data, pb.NewMaintenanceClient(e.clients[e.follower()].ActiveConnection())
	get := func(key func() string, keys int, options ...clientv3.OpOption) call {
		return func(ctx context.Context, caller int) error {
			found, err := e.client(caller).Get(ctx, key(), options...)
			switch {
			case err != nil:
				return err
			case keys == 0:
				return expect("count", int(found.Count), d.keys, nil)
			case len(found.Kvs) == keys && e.operation != "keys" && string(found.Kvs[keys-1].Value) != d.value:
				return fmt.Errorf("%s does not have the value that was written", found.Kvs[keys-1].Key)
			}
			return expect("keys", len(found.Kvs), keys, nil)
		}
	}
	all := func(keys int, options ...clientv3.OpOption) call {
		return get(func() string { return d.prefix }, keys, append(options, clientv3.WithPrefix())...)
	}
	return map[string]call{
		"get":   get(d.anyKey, 1),
		"stale": get(d.anyKey, 1, clientv3.WithSerializable()),
		"range": func(ctx context.Context, caller int) error {
			from := rand.Intn(d.keys - rangeKeys)
			end := clientv3.WithRange(d.key(from + rangeKeys))
			return get(func() string { return d.key(from) }, rangeKeys, end)(ctx, caller)
		},
		"list":       all(d.keys),
		"page":       all(pageKeys, clientv3.WithLimit(pageKeys)),
		"keys":       all(d.keys, clientv3.WithKeysOnly()),
		"count":      all(0, clientv3.WithCountOnly()),
		"count-past": all(0, clientv3.WithCountOnly(), clientv3.WithRev(e.filled)),
		"newest":     all(1, clientv3.WithLastRev()...),
		"sorted":     all(d.keys, clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortDescend)),
		"filter":     all(0, clientv3.WithMinModRev(e.filled)),
		"txn-gets":   e.transaction(func(key string) clientv3.Op { return clientv3.OpGet(key) }),
		"hash": func(ctx context.Context, _ int) error {
			_, err := maintenance.HashKV(ctx, &pb.HashKVRequest{})
			return err
		},
		"status": func(ctx context.Context, _ int) error {
			_, err := maintenance.Status(ctx, &pb.StatusRequest{})
			return err
		},
		"members": func(ctx context.Context, caller int) error {
			_, err := e.client(caller).MemberList(ctx)
			return err
		},
		"connect": func(ctx context.Context, _ int) error {
			client, err := connectAs(e.user, e.clientURL(rand.Intn(members)))
			if err == nil {
				defer client.Close()
				_, err = client.Get(ctx, d.anyKey())
			}
			return err
		},
	}[e.operation], nil
}

func (e etcdLoad) transaction(of func(key string) clientv3.Op) call {
	return func(ctx context.Context, caller int) error {
		operations, from := make([]clientv3.Op, txnKeys), rand.Intn(e.data.keys-txnKeys)
		for i := range operations {
			operations[i] = of(e.data.key(from + i))
		}
		_, err := e.client(caller).Txn(ctx).Then(operations...).Commit()
		return err
	}
}

func (e etcdLoad) put(ctx context.Context, caller int) error {
	_, err := e.client(caller).Put(ctx, written+e.data.anyKey(), e.data.value)
	return err
}

func (e etcdLoad) write() (call, error) {
	d, revisions := e.data, make([]int64, e.load.callers)
	if e.operation == "delete-range" {
		return func(ctx context.Context, _ int) error {
			deleted, err := e.lone.Delete(ctx, written+d.prefix, clientv3.WithPrefix())
			if err != nil {
				return err
			}
			return expect("deleted keys", int(deleted.Deleted), d.keys, nil)
		}, d.write(e.lone, written)
	}
	return map[string]call{
		"put":      e.put,
		"txn-puts": e.transaction(func(key string) clientv3.Op { return clientv3.OpPut(written+key, d.value) }),
		// As Kubernetes updates an object.
		"update": func(ctx context.Context, caller int) error {
			key := written + d.key(caller)
			isUnchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revisions[caller])
			result, err := e.client(caller).Txn(ctx).If(isUnchanged).
				Then(clientv3.OpPut(key, d.value)).Else(clientv3.OpGet(key)).Commit()
			if err == nil && result.Succeeded {
				revisions[caller] = result.Header.Revision
			} else if err == nil {
				revisions[caller] = result.Responses[0].GetResponseRange().Kvs[0].ModRevision
			}
			return err
		},
		"stm": func(_ context.Context, caller int) error {
			_, err := concurrency.NewSTM(e.client(caller), func(stm concurrency.STM) error {
				stm.Get(written + d.key(rand.Intn(8)))
				stm.Put(written+d.key(rand.Intn(8)), d.value)
				return nil
			})
			return err
		},
		"delete": func(ctx context.Context, caller int) error {
			key := written + d.anyKey()
			_, err := e.client(caller).Put(ctx, key, d.value)
			if err == nil {
				_, err = e.client(caller).Delete(ctx, key)
			}
			return err
		},
	}[e.operation], nil
}

func (e etcdLoad) lease() (call, error) {
	switch e.operation {
	case "lease":
		return func(ctx context.Context, caller int) error {
			lease, err := e.client(caller).Grant(ctx, 60)
			if err == nil {
				_, err = e.client(caller).Revoke(ctx, lease.ID)
			}
			return err
		}, nil
	case "lock":
		return e.lock()
	case "keep-alive", "time-to-live", "revoke-keys":
	default:
		return nil, nil
	}
	lease, err := e.lone.Grant(e.ctx, 3600)
	if err == nil && e.operation == "revoke-keys" {
		err = e.data.write(e.lone, written, clientv3.WithLease(lease.ID))
	}
	return func(ctx context.Context, caller int) (err error) {
		switch client := e.client(caller); e.operation {
		case "keep-alive":
			_, err = client.KeepAliveOnce(ctx, lease.ID)
		case "time-to-live":
			_, err = client.TimeToLive(ctx, lease.ID)
		default:
			_, err = client.Revoke(ctx, lease.ID)
		}
		return err
	}, err
}

func (e etcdLoad) lock() (call, error) {
	var locks []*concurrency.Mutex
	for caller := 0; caller < e.load.callers; caller++ {
		session, err := concurrency.NewSession(
			e.client(caller), concurrency.WithContext(e.ctx), concurrency.WithTTL(3600))
		if err != nil {
			return nil, err
		}
		locks = append(locks, concurrency.NewMutex(session, written+"lock"))
	}
	return func(ctx context.Context, caller int) error {
		if err := locks[caller].Lock(ctx); err != nil {
			return err
		}
		return locks[caller].Unlock(ctx)
	}, nil
}

func (e etcdLoad) watch() (call, error) {
	d := e.data
	switch e.operation {
	case "watches":
		return func(context.Context, int) (err error) {
			for i := 0; i < createdWatches && err == nil; i++ {
				_, err = e.openWatch(e.direct[e.follower()], d.key(i))
			}
			return err
		}, nil
	case "catch-up":
		return func(ctx context.Context, _ int) error {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			return awaitEvents(e.lone.Watch(ctx, d.prefix, clientv3.WithPrefix(), clientv3.WithRev(e.empty+1)), d.keys)
		}, nil
	}
	watches := make([]clientv3.WatchChan, map[string]int{"event": 1, "fan-out": sharingWatches}[e.operation])
	for i := range watches {
		var err error
		watches[i], err = e.openWatch(
			e.spread[i%connections], written+d.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV())
		if err != nil {
			return nil, err
		}
	}
	return func(ctx context.Context, caller int) error {
		err := e.put(ctx, caller)
		for i := 0; i < len(watches) && err == nil; i++ {
			err = awaitEvents(watches[i], 1)
		}
		return err
	}, nil
}

func (e etcdLoad) openWatch(
	client *clientv3.Client, key string, options ...clientv3.OpOption) (clientv3.WatchChan, error) {
	watch := client.Watch(e.ctx, key, append(options, clientv3.WithCreatedNotify())...)
	created := <-watch
	return watch, created.Err()
}

func awaitEvents(watch clientv3.WatchChan, count int) error {
	for response := range watch {
		if count -= len(response.Events); count <= 0 || response.Err() != nil {
			return expect("missing events", count, 0, response.Err())
		}
	}
	return fmt.Errorf("a watch has ended %d events early", count)
}
