package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const members = 3

// cluster is three processes of a store, and a client for each. They have default settings, except for etcdFlags.
type cluster struct {
	*store
	dir       string
	etcdFlags string
	// Further settings of a node of RecoverKV at its next start.
	settings func(node int) string
	// The user of the clients that spread opens, if authentication is enabled.
	user string
	// Those of the rows calls.
	callers *callers
	// As of the last call of findLeader.
	leader int
	// The last one is for a node that joins.
	processes [members + 1]*exec.Cmd
	clients   [members]*clientv3.Client
	others    []*clientv3.Client
	relays    []net.Listener
	// Keys that loads have written.
	written int64
	// Context switches of each thread. The kernel forgets those of a thread that has ended.
	switches map[string]float64
}

func startCluster(s *store, etcdFlags string) (*cluster, error) {
	c := &cluster{store: s, etcdFlags: etcdFlags, switches: map[string]float64{}}
	// The load must not reach a server that already has one of the ports.
	for port := s.port; port <= c.peerPort(members); port++ {
		listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			return nil, err
		}
		_ = listener.Close()
	}
	var err error
	if c.dir, err = os.MkdirTemp(work, ""); err == nil {
		err = c.startRelays()
	}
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

func (c *cluster) peerPort(i int) int     { return c.port + members + 1 + i }
func (c *cluster) clientURL(i int) string { return url("127.0.0.1", c.port+i) }
func (c *cluster) peerURL(i int) string   { return url("127.0.0.1", c.peerPort(i)) }
func (c *cluster) logFile(i int) string   { return filepath.Join(c.dir, fmt.Sprintf("n%d.log", i)) }
func (c *cluster) follower() int          { return (c.leader + 1) % members }

func url(host string, port int) string {
	if clientTLS != nil {
		return fmt.Sprint("https://", host, ":", port)
	}
	return fmt.Sprint("http://", host, ":", port)
}

// targets are the nodes that -at selects.
func (c *cluster) targets() []int {
	return map[string][]int{"all": {0, 1, 2}, "leader": {c.leader}, "follower": {c.follower()}}[*at]
}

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
	if c.name == "lease" {
		config += "\nrecoverkv.read-mode = lease"
	}
	if own := tlsFile(fmt.Sprint("n", i)); clientTLS != nil {
		config += fmt.Sprintf("\nrecoverkv.tls { mode = on, authority = %q, certificate = %q, key = %q }",
			tlsFile("authority.pem"), own+".pem", own+".key")
	}
	if *roundTrip > 0 {
		config += fmt.Sprintf("\nrecoverkv.bind.host = %q", peerHost())
	}
	if c.settings != nil {
		config += fmt.Sprintf("\nrecoverkv { %s }", c.settings(i))
	}
	return command(c.program, "node", "--config", data+".conf"), os.WriteFile(data+".conf", []byte(config), 0o600)
}

func (c *cluster) etcd(i int) (*exec.Cmd, error) {
	var peers []string
	for j := 0; j < members || j == i; j++ {
		peers = append(peers, fmt.Sprintf("n%d=%s", j, c.peerURL(j)))
	}
	name := fmt.Sprintf("n%d", i)
	process := command(c.program, "--name", name, "--data-dir", filepath.Join(c.dir, name),
		"--listen-client-urls", c.clientURL(i), "--advertise-client-urls", c.clientURL(i),
		"--listen-peer-urls", url(peerHost(), c.peerPort(i)),
		"--initial-advertise-peer-urls", c.peerURL(i),
		"--initial-cluster", strings.Join(peers, ","), "--logger", "zap", "--log-level", "error")
	process.Args = append(process.Args, strings.Fields(c.etcdFlags)...)
	for _, port := range []string{"--", "--peer-"} {
		if clientTLS != nil {
			process.Args = append(process.Args, port+"trusted-ca-file", tlsFile("authority.pem"),
				port+"cert-file", tlsFile(name+".pem"), port+"key-file", tlsFile(name+".key"))
		}
	}
	if i == members {
		process.Args = append(process.Args, "--initial-cluster-state", "existing")
	}
	return process, nil
}

func (c *cluster) fromTemplate(i int) (*exec.Cmd, error) {
	data := filepath.Join(c.dir, fmt.Sprintf("n%d", i))
	values := strings.NewReplacer("{index}", fmt.Sprint(i), "{dir}", data, "{port}", fmt.Sprint(c.port+i))
	arguments := strings.Fields(c.program)
	for j := range arguments {
		arguments[j] = values.Replace(arguments[j])
	}
	return command(arguments[0], arguments[1:]...), os.MkdirAll(data, 0o700)
}

func (c *cluster) start(i int) error {
	commands := map[kind]func(int) (*exec.Cmd, error){recoverKV: c.recoverKV, etcd: c.etcd, minimal: c.fromTemplate}
	process, err := commands[c.kind](i)
	if err != nil {
		return err
	}
	log, err := os.OpenFile(c.logFile(i), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	process.Stdout, process.Stderr = log, log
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

// settle waits up to 5 s for the nodes to use less than a fifth of a core, so that the work that follows a load, such
// as a checkpoint, does not slow the next store.
func (c *cluster) settle() {
	c.closeOthers()
	for i := 0; i < 50; i++ {
		if before := c.usage(); !sleep(100*time.Millisecond) || c.usagePer(1, before).cpuMicroseconds < 20000 {
			return
		}
	}
}

func (c *cluster) stop() {
	if c.callers != nil {
		c.callers.close()
	}
	c.closeOthers()
	for _, client := range c.clients {
		if client != nil {
			_ = client.Close()
		}
	}
	for i := range c.processes {
		c.kill(i)
	}
	for _, listener := range c.relays {
		_ = listener.Close()
	}
	_ = os.RemoveAll(c.dir)
}

func (c *cluster) findLeader() error {
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end) && running.Err() == nil; {
		for i := range c.clients {
			if c.leads(i) {
				c.leader = i
				return nil
			}
		}
		sleep(100 * time.Millisecond)
	}
	return errors.New("no leader after 30 s")
}

func (c *cluster) leads(i int) bool {
	ctx, cancel := context.WithTimeout(running, time.Second)
	defer cancel()
	if c.kind == minimal {
		return i == 0 && put(ctx, c.clients[i], 0) == nil
	}
	status, err := c.clients[i].Status(ctx, c.clientURL(i))
	return err == nil && status.Leader == status.Header.MemberId
}

// withLogs adds the end of each node's output to an error.
func (c *cluster) withLogs(err error) error {
	for i := 0; i < members && err != nil; i++ {
		log, _ := os.ReadFile(c.logFile(i))
		if len(log) > 1000 {
			log = log[len(log)-1000:]
		}
		err = fmt.Errorf("%w\nnode %d: %s", err, i, log)
	}
	return err
}
