package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"unsafe"
)

type usage struct {
	cpuMicroseconds, switches float64
}

var (
	switchesLine = regexp.MustCompile(`ctxt_switches:\s+(\d+)`)
	syncsLine    = regexp.MustCompile(
		`(?m)^(?:etcd_disk_wal_fsync|recoverkv_journal_sync)_duration_seconds_count(?:\{.*\})? (\S+)`)
)

// usage is that of all nodes since their start.
func (c *cluster) usage() (total usage) {
	for _, process := range c.processes[:members] {
		total.cpuMicroseconds += cpuMicroseconds(process.Process.Pid)
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", process.Process.Pid))
		for _, thread := range threads {
			if status, err := os.ReadFile(thread); err == nil {
				c.switches[thread] = sum(switchesLine, status)
			}
		}
	}
	for _, switches := range c.switches {
		total.switches += switches
	}
	return total
}

// cpuMicroseconds reads the clock of clock_getcpuclockid(3). /proc has only ticks of 10 ms.
func cpuMicroseconds(pid int) float64 {
	var used syscall.Timespec
	_, _, _ = syscall.Syscall(syscall.SYS_CLOCK_GETTIME, uintptr(^pid<<3|2), uintptr(unsafe.Pointer(&used)), 0)
	return float64(used.Nano()) / 1000
}

// usagePer is the usage since an earlier one, for each of count calls.
func (c *cluster) usagePer(count float64, earlier usage) usage {
	now := c.usage()
	return usage{(now.cpuMicroseconds - earlier.cpuMicroseconds) / count, (now.switches - earlier.switches) / count}
}

// writtenBytes is what all nodes have written to their files since their start.
func (c *cluster) writtenBytes() (total float64) {
	for _, process := range c.processes[:members] {
		counters, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", process.Process.Pid))
		total += sum(writtenLine, counters)
	}
	return total
}

// syncs is how often a node has synced its log since its start, on average; 0 if the store has no metrics.
func (c *cluster) syncs() (mean float64, err error) {
	for i := 0; i < members && c.kind != minimal; i++ {
		metrics, err := c.metrics(i)
		if err != nil {
			return 0, err
		}
		// RecoverKV has the count under both names.
		mean += sum(syncsLine, syncsLine.Find(metrics)) / members
	}
	return mean, nil
}

func (c *cluster) metrics(i int) ([]byte, error) {
	response, err := http.Get(c.clientURL(i) + "/metrics")
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

func sum(pattern *regexp.Regexp, text []byte) (total float64) {
	for _, match := range pattern.FindAllSubmatch(text, -1) {
		value, _ := strconv.ParseFloat(string(match[1]), 64)
		total += value
	}
	return total
}

func (c *cluster) residentBytes(i int) (int64, error) {
	statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", c.processes[i].Process.Pid))
	if err != nil {
		return 0, err
	}
	var size, resident int64
	_, err = fmt.Sscan(string(statm), &size, &resident)
	return resident * int64(os.Getpagesize()), err
}
