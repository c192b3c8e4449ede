package main

import (
	"context"
	"math/rand"

	"go.etcd.io/etcd/clientv3"
)

// costOf measures puts by 256 callers before and after a feature is enabled. The callers share three clients, because
// each login hashes a password, and overwrite the same keys, so that both measurements have the same amount of data.
func costOf(c *cluster, feature string, enable func() error) ([]figure, error) {
	puts := func(title string) (figure, error) {
		result := figure{name: "Puts/s " + title + feature + ", 256 callers"}
		clients, err := spread(c, members)
		next := func(ctx context.Context, caller int) error {
			return put(ctx, clients[caller%members], rand.Intn(readKeys))
		}
		if err == nil {
			_, _, err = timed(c, 256, c.warmupTime(), next)
		}
		if err == nil {
			result.value, result.cost, err = timed(c, 256, duration(*seconds), next)
		}
		return result, err
	}
	if err := fill(c.clients[0], 0, readKeys, 100); err != nil {
		return nil, err
	}
	without, err := puts("without ")
	if err == nil {
		err = enable()
	}
	if err != nil {
		return nil, err
	}
	with, err := puts("with ")
	share := figure{name: "The second rate as a share of the first", value: with.value / without.value}
	return []figure{without, with, share}, err
}

// costOfUsers has a user whose one role covers the keys of the load.
func costOfUsers(c *cluster) ([]figure, error) {
	return costOf(c, "users", func() error { return c.enableUsers("bench/", "bench0") })
}

// enableUsers adds root, and the user bench, whose one role has a range of keys.
func (c *cluster) enableUsers(from, to string) (err error) {
	check := func(_ any, failure error) {
		if err == nil {
			err = failure
		}
	}
	admin := c.clients[c.leader]
	for _, name := range []string{"root", "bench"} {
		check(admin.UserAdd(running, name, password))
		check(admin.RoleAdd(running, name))
		check(admin.UserGrantRole(running, name, name))
	}
	check(admin.RoleGrantPermission(running, "bench", from, to, clientv3.PermissionType(clientv3.PermReadWrite)))
	check(admin.AuthEnable(running))
	c.user = "bench"
	return err
}

func costOfArchive(c *cluster) ([]figure, error) {
	if c.kind != recoverKV {
		return nil, nil
	}
	return costOf(c, "an archive", c.enableArchive)
}
