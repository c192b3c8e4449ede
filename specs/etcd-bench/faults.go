package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const theLeader, aFollower = 0, 1

var errSkipped = errors.New("skipped")

// event is a fault in progress.
type event struct {
	*cluster
	*traffic
	victim int
	// The processes that cause it.
	helpers []*exec.Cmd
}

// fault measures the calls at the other nodes, or at all nodes if the victim stops gracefully.
func fault(name, title string, role int, strike func(*event) error) row {
	return row{name: "fault-" + name, run: func(c *cluster) ([]figure, error) {
		e := &event{cluster: c, victim: (c.leader + role) % members}
		var urls []string
		for i := 0; i < members; i++ {
			if i != e.victim || strings.HasPrefix(name, "stop") {
				urls = append(urls, c.clientURL(i))
			}
		}
		client, err := connect(urls...)
		if err != nil {
			return nil, err
		}
		c.others, e.traffic = append(c.others, client), startTraffic(client)
		sleep(c.warmupTime())
		e.reset()
		err = strike(e)
		figures := e.traffic.stop(title)
		for _, helper := range e.helpers {
			_ = helper.Process.Kill()
			_ = helper.Wait()
		}
		if errors.Is(err, errSkipped) {
			fmt.Fprintln(os.Stderr, err)
			return nil, nil
		}
		return figures, err
	}}
}

func (e *event) help(program string, arguments ...string) error {
	helper := command(program, arguments...)
	err := helper.Start()
	if err == nil {
		e.helpers = append(e.helpers, helper)
	}
	return err
}

func (c *cluster) restartGracefully(i int) error {
	if err := c.processes[i].Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	// etcd ends by the signal.
	_ = c.processes[i].Wait()
	return c.start(i)
}

func restartGracefully(e *event) error {
	defer sleep(6 * time.Second)
	return e.restartGracefully(e.victim)
}

func signalled(signal syscall.Signal) func(*event) error {
	return func(e *event) error {
		defer sleep(3 * time.Second)
		return e.processes[e.victim].Process.Signal(signal)
	}
}

// slowDisk uses strace, because a preloaded library does not see the system calls of Go.
func (e *event) slowDisk(i int, delay string) error {
	if _, err := exec.LookPath("strace"); err != nil || os.Geteuid() != 0 {
		return fmt.Errorf("%w: slow disks need root and strace", errSkipped)
	}
	return e.help("strace", "-qqf", "-o", os.DevNull, "-e", "trace=fsync,fdatasync",
		"-e", "inject=fsync,fdatasync:delay_enter="+delay, "-p", fmt.Sprint(e.processes[i].Process.Pid))
}

func slowDisksAndKill(e *event) error {
	for i := 0; i < members; i++ {
		if err := e.slowDisk(i, "1200ms"); err != nil {
			return err
		}
	}
	sleep(3 * time.Second)
	defer sleep(10 * time.Second)
	return e.processes[e.victim].Process.Kill()
}

func hungDisk(e *event) error {
	defer sleep(4 * time.Second)
	return e.slowDisk(e.victim, "60s")
}

func lossyLinks(e *event) error {
	if interfaces, _ := net.Interfaces(); len(interfaces) != 1 || os.Getenv("OWN_NETWORK") == "" {
		return fmt.Errorf("%w: packet loss needs a network namespace of its own, and OWN_NETWORK=1", errSkipped)
	}
	_, err := output(command("nft", `add table ip bench; add set ip bench lossy { type inet_service; }
		add chain ip bench input { type filter hook input priority 0; }
		add rule ip bench input tcp sport @lossy numgen random mod 5 0 drop
		add rule ip bench input tcp dport @lossy numgen random mod 5 0 drop`))
	defer func() { _ = command("nft", "delete table ip bench").Run() }()
	localPort := regexp.MustCompile(fmt.Sprintf(`:(\d+) .*pid=%d,`, e.processes[e.victim].Process.Pid))
	// The victim may open new connections.
	for second := 0; second < 20 && err == nil; second++ {
		if second == 10 {
			e.reset()
		}
		sockets, _ := output(command("ss", "-Htanp"))
		var ports []string
		for _, match := range localPort.FindAllStringSubmatch(sockets, -1) {
			ports = append(ports, match[1])
		}
		_, err = output(command("nft", "add element ip bench lossy { "+strings.Join(ports, ", ")+" }"))
		sleep(time.Second)
	}
	return err
}

func starvation(e *event) (err error) {
	for _, process := range e.processes[:members] {
		threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", process.Process.Pid))
		for _, thread := range threads {
			id, _ := strconv.Atoi(thread.Name())
			// A thread may have ended.
			_ = syscall.Setpriority(syscall.PRIO_PROCESS, id, 19)
		}
	}
	for i := 0; i < runtime.NumCPU() && err == nil; i++ {
		err = e.help("sh", "-c", "while :; do :; done")
	}
	sleep(12 * time.Second)
	return err
}
