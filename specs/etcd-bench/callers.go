package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"path/filepath"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/transport"
)

// The callers of etcd's gRPC share this many connections, because each login hashes a password.
const connections = 6 * members

// clientTLS is nil without -secure.
var clientTLS *tls.Config

// callers are the clients of the rows calls, on a cluster that has the data of their loads.
type callers struct {
	*cluster
	spread []*clientv3.Client
	// A single caller uses the nodes in turn.
	lone   *clientv3.Client
	direct [members]*clientv3.Client
	dotnet *dotnetProgram
	// The revisions before and after smallKeys were written.
	empty, filled int64
	compiled      map[string]bool
}

func tlsFile(name string) string { return filepath.Join(work, "tls", name) }

// createCertificates makes those of all stores with RecoverKV's command.
func createCertificates(program string) (err error) {
	arguments := []string{"certs", tlsFile(""), "--client", "bench"}
	for i := 0; i < members; i++ {
		arguments = append(arguments, "--node", fmt.Sprintf("n%d@127.0.0.1", i))
	}
	if _, err = output(command(program, arguments...)); err == nil {
		clientTLS, err = transport.TLSInfo{
			CertFile: tlsFile("bench.pem"), KeyFile: tlsFile("bench.key"), TrustedCAFile: tlsFile("authority.pem"),
		}.ClientConfig()
	}
	return err
}

func (c *cluster) originalPort(i int) int { return c.port + 2000 + i }

func startCallers(c *cluster) (err error) {
	result := &callers{cluster: c, compiled: map[string]bool{}}
	c.callers = result
	if c.kind == recoverKV {
		err = c.killAndStartAll(func(i int) string {
			return fmt.Sprintf(`actors { enabled = on, port = %d }
				grpc { enabled = on, host = 127.0.0.1, port = %d, user = bench }`, c.actorPort(i), c.originalPort(i))
		})
	}
	for _, step := range []func() error{c.findLeader, result.fill, result.addUsers, result.connect} {
		if err == nil {
			err = step()
		}
	}
	return err
}

func (c *callers) fill() (err error) {
	client := c.clients[c.leader]
	if c.empty, err = revision(running, client); err == nil {
		err = smallKeys.write(client, "")
	}
	if err == nil {
		c.filled, err = revision(running, client)
	}
	for _, d := range []*dataset{largeKeys, hugeKey} {
		if err == nil {
			err = d.write(client, "")
		}
	}
	return err
}

func revision(ctx context.Context, client *clientv3.Client) (int64, error) {
	found, err := client.Get(ctx, "absent")
	if err != nil {
		return 0, err
	}
	return found.Header.Revision, nil
}

// write puts all keys, after a further prefix.
func (d *dataset) write(client *clientv3.Client, prefix string, options ...clientv3.OpOption) error {
	batch := 1 + 10000/d.bytes
	_, err := measure(16, (d.keys+batch-1)/batch, func(ctx context.Context, i int) error {
		var puts []clientv3.Op
		for j := i * batch; j < (i+1)*batch && j < d.keys; j++ {
			puts = append(puts, clientv3.OpPut(prefix+d.key(j), d.value, options...))
		}
		_, err := client.Txn(ctx).Then(puts...).Commit()
		return err
	})
	return err
}

// addUsers leaves the cluster's own clients logged in as root.
func (c *callers) addUsers() (err error) {
	if clientTLS == nil {
		return nil
	}
	err = c.enableUsers("\x00", "\x00")
	for i := 0; i < members && err == nil; i++ {
		_ = c.clients[i].Close()
		c.clients[i], err = connectAs("root", c.clientURL(i))
	}
	return err
}

func (c *callers) connect() (err error) {
	if c.spread, err = spread(c.cluster, connections); err == nil {
		var lone []*clientv3.Client
		if lone, err = spread(c.cluster, 1); err == nil {
			c.lone = lone[0]
		}
	}
	for i := 0; i < members && err == nil; i++ {
		c.direct[i], err = connectAs(c.user, c.clientURL(i))
	}
	// They outlast each row.
	c.others = nil
	return err
}

func (c *callers) close() {
	for _, client := range append(append(c.spread, c.lone), c.direct[:]...) {
		if client != nil {
			_ = client.Close()
		}
	}
	if c.dotnet != nil {
		c.dotnet.stop()
	}
}
