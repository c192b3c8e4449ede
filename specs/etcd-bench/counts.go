package main

import (
	"fmt"
	"math"
	"os"
	"regexp"
	"strings"
)

// The kinds of system calls. Go uses read and write for sockets, and etcd also for its log.
var systemCalls = []struct{ title, names string }{
	{"`futex` and `sched_yield`", "futex sched_yield"},
	{"waits for sockets", "epoll_*wait *poll"},
	{"reads of sockets", "recvfrom recvmsg read"},
	{"sends", "sendto sendmsg write writev"},
	{"`pwrite`", "pwrite64"},
	{"syncs", "fsync fdatasync"},
}

var (
	messagesLine  = regexp.MustCompile(`(?m)^etcd_network_peer_sent_messages_total\S* (\S+)`)
	allocatedLine = regexp.MustCompile(`(?m)^(?:process_allocated|go_memstats_alloc)_bytes_total (\S+)`)
	writtenLine   = regexp.MustCompile(`(?m)^write_bytes: (\d+)`)
)

// putCounts is what the three nodes together do for a lone put. Counts vary much less than rates.
func putCounts(c *cluster) ([]figure, error) {
	next, puts, err := putsAndGets(c, 1, 100)
	if err != nil {
		return nil, err
	}
	before, err := c.counters()
	if err != nil {
		return nil, err
	}
	report, err := c.traced(func() error {
		_, _, err := timed(c, 1, duration(*seconds), next)
		return err
	})
	if err != nil {
		return nil, err
	}
	after, err := c.counters()
	var figures []figure
	add := func(title string, count float64) {
		figures = append(figures, figure{name: "A put: " + title, value: count / float64(*puts), lowerIsBetter: true})
	}
	add("all system calls", tracedCount(report, "raw_syscalls:sys_enter"))
	for _, kind := range systemCalls {
		add(kind.title, tracedCount(report, tracepoints(kind.names)...))
	}
	for i, title := range []string{"messages between nodes", "pages of 4 KiB written", "bytes allocated"} {
		if after[i] == 0 {
			after[i] = math.NaN()
		}
		add(title, after[i]-before[i])
	}
	return figures, err
}

// counters has the messages, pages and allocated bytes of all nodes; 0 where a store does not report them.
func (c *cluster) counters() (total [3]float64, err error) {
	for i, process := range c.processes[:members] {
		metrics, err := c.metrics(i)
		if err != nil {
			return total, err
		}
		io, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", process.Process.Pid))
		total[0] += sum(messagesLine, metrics)
		total[1] += sum(writtenLine, io) / 4096
		total[2] += sum(allocatedLine, metrics)
	}
	return total, nil
}

// traced returns perf's counts of the nodes' system calls during a load. Without perf, it only runs the load.
func (c *cluster) traced(load func() error) (string, error) {
	events := []string{"raw_syscalls:sys_enter"}
	for _, kind := range systemCalls {
		events = append(events, tracepoints(kind.names)...)
	}
	var pids []string
	for _, process := range c.processes[:members] {
		pids = append(pids, fmt.Sprint(process.Process.Pid))
	}
	// perf counts while cat runs: from its first echo until its input is closed.
	perf := command("perf", "stat", "-x,", "-e", strings.Join(events, ","), "-p", strings.Join(pids, ","), "cat")
	var report strings.Builder
	perf.Stdout, perf.Stderr = nil, &report
	input, _ := perf.StdinPipe()
	output, _ := perf.StdoutPipe()
	if perf.Start() == nil {
		_, _ = input.Write([]byte{0})
		_, _ = output.Read([]byte{0})
	}
	err := load()
	_ = input.Close()
	if perf.Wait() != nil {
		fmt.Fprintln(os.Stderr, "System calls are not counted: that needs perf and root.", report.String())
	}
	return report.String(), err
}

func tracepoints(names string) (events []string) {
	for _, name := range strings.Fields(names) {
		events = append(events, "syscalls:sys_enter_"+name)
	}
	return events
}

// tracedCount is NaN if the report has none of the events.
func tracedCount(report string, events ...string) float64 {
	line := regexp.MustCompile(`(?m)^(\d+),,(?:` + strings.ReplaceAll(strings.Join(events, "|"), "*", `\w*`) + `),`)
	if !line.MatchString(report) {
		return math.NaN()
	}
	return sum(line, []byte(report))
}
