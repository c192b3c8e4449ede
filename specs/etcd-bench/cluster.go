package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/logutil"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

const members = 3

// cluster is three processes with default settings except for the given flags, and a client for each. They are etcd,
// unless program is the path of recoverkv.
type cluster struct {
	dir     string
	port    int
	program string
	flags   []string
	// The last one is for a node that joins.
	processes [members + 1]*exec.Cmd
	clients   [members]*clientv3.Client
	others    []*clientv3.Client
	// Keys that loads have written.
	written int64
	// Context switches of each thread, and of all.
	switches    map[string]float64
	allSwitches float64
}

func startCluster(port int, program string, flags []string) (*cluster, error) {
	dir, err := os.MkdirTemp("", "etcd-bench-")
	if err != nil {
		return nil, err
	}
	c := &cluster{dir: dir, port: port, program: program, flags: flags, switches: map[string]float64{}}
	for i := 0; i < members && err == nil; i++ {
		if err = c.start(i); err == nil {
			c.clients[i], err = connect(c.clientURL(i))
		}
	}
	if err != nil {
		c.stop()
		return nil, err
	}
	return c, nil
}

// connect reconnects every 20 ms, so that gRPC's backoff does not count as etcd's restart time.
func connect(urls ...string) (*clientv3.Client, error) {
	retry := backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1, MaxDelay: 20 * time.Millisecond}
	option := grpc.WithConnectParams(grpc.ConnectParams{Backoff: retry, MinConnectTimeout: time.Second})
	// The client would log each retry while the nodes start.
	quiet := logutil.DefaultZapLoggerConfig
	quiet.OutputPaths = nil
	return clientv3.New(
		clientv3.Config{Endpoints: urls, DialOptions: []grpc.DialOption{option}, LogConfig: &quiet})
}

func (c *cluster) peerPort(i int) int     { return c.port + members + 1 + i }
func (c *cluster) clientURL(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", c.port+i) }
func (c *cluster) peerURL(i int) string   { return fmt.Sprintf("http://127.0.0.1:%d", c.peerPort(i)) }

func (c *cluster) recoverKV(i int) (*exec.Cmd, error) {
	var nodes, addresses []string
	for j := 0; j < members; j++ {
		addresses = append(addresses, fmt.Sprintf(`"127.0.0.1:%d"`, c.peerPort(j)))
		nodes = append(nodes, fmt.Sprintf(`"n%d@127.0.0.1:%d"`, j, c.peerPort(j)))
	}
	data := filepath.Join(c.dir, fmt.Sprintf("n%d", i))
	peers := fmt.Sprintf("members = [%s]", strings.Join(nodes, ", "))
	if i == members {
		peers = fmt.Sprintf(`address = "127.0.0.1:%d", join = [%s]`, c.peerPort(i), strings.Join(addresses, ", "))
	}
	config := fmt.Sprintf(`recoverkv { node = n%d, %s, data = %q, secret = "only for this benchmark"
		etcd { enabled = on, port = %d } }`, i, peers, data, c.port+i)
	return exec.Command(c.program, "node", "--config", data+".conf"), os.WriteFile(data+".conf", []byte(config), 0o600)
}

func (c *cluster) etcd(i int) (*exec.Cmd, error) {
	var peers []string
	for j := 0; j < members || j == i; j++ {
		peers = append(peers, fmt.Sprintf("n%d=%s", j, c.peerURL(j)))
	}
	name := fmt.Sprintf("n%d", i)
	process := exec.Command("etcd", "--name", name, "--data-dir", filepath.Join(c.dir, name),
		"--listen-client-urls", c.clientURL(i), "--advertise-client-urls", c.clientURL(i),
		"--listen-peer-urls", c.peerURL(i), "--initial-advertise-peer-urls", c.peerURL(i),
		"--initial-cluster", strings.Join(peers, ","), "--logger", "zap", "--log-level", "error")
	process.Args = append(process.Args, c.flags...)
	if i == members {
		process.Args = append(process.Args, "--initial-cluster-state", "existing")
	}
	return process, nil
}

func (c *cluster) start(i int) error {
	command := c.etcd
	if c.program != "" {
		command = c.recoverKV
	}
	process, err := command(i)
	if err != nil {
		return err
	}
	process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := process.Start(); err != nil {
		return err
	}
	c.processes[i] = process
	return nil
}

func (c *cluster) kill(i int) {
	if process := c.processes[i]; process != nil {
		_ = process.Process.Kill()
		_ = process.Wait()
		c.processes[i] = nil
	}
}

// closeOthers closes the clients that a load has opened.
func (c *cluster) closeOthers() {
	for _, client := range c.others {
		_ = client.Close()
	}
	c.others = nil
}

func (c *cluster) stop() {
	c.closeOthers()
	for _, client := range c.clients {
		if client != nil {
			_ = client.Close()
		}
	}
	for i := range c.processes {
		c.kill(i)
	}
	_ = os.RemoveAll(c.dir)
}

func (c *cluster) leader() (int, error) {
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for i, client := range c.clients {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			status, err := client.Status(ctx, c.clientURL(i))
			cancel()
			if err == nil && status.Leader == status.Header.MemberId {
				return i, nil
			}
		}
	}
	return 0, errors.New("no leader after 30 s; are the ports free?")
}
