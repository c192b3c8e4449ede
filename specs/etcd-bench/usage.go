package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

type usage struct {
	cpuMicroseconds, switches float64
}

var (
	switchesLine = regexp.MustCompile(`ctxt_switches:\s+(\d+)`)
	syncsLine    = regexp.MustCompile(
		`(?m)^(?:etcd_disk_wal_fsync|recoverkv_journal_sync)_duration_seconds_count(?:\{.*\})? (\S+)`)
)

// usage is that of all nodes since their start. The kernel reports CPU time in ticks of 10 ms.
func (c *cluster) usage() (total usage) {
	for _, process := range c.processes[:members] {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", process.Process.Pid))
		if fields := strings.Fields(string(stat)); len(fields) > 14 {
			var user, system float64
			_, _ = fmt.Sscan(fields[13]+" "+fields[14], &user, &system)
			total.cpuMicroseconds += (user + system) * 10000
		}
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", process.Process.Pid))
		for _, thread := range threads {
			status, _ := os.ReadFile(thread)
			switches := sum(switchesLine, status)
			total.switches += switches - c.switches[thread]
			c.switches[thread] = switches
		}
	}
	// The kernel forgets the switches of a thread that has ended.
	c.allSwitches += total.switches
	total.switches = c.allSwitches
	return total
}

// usagePer is the usage since an earlier one, for each of count calls.
func (c *cluster) usagePer(count float64, earlier usage) usage {
	now := c.usage()
	return usage{(now.cpuMicroseconds - earlier.cpuMicroseconds) / count, (now.switches - earlier.switches) / count}
}

// syncs is how often a node has synced its log since its start, on average.
func (c *cluster) syncs() (mean float64, err error) {
	for i := 0; i < members; i++ {
		response, err := http.Get(c.clientURL(i) + "/metrics")
		if err != nil {
			return 0, err
		}
		metrics, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if err != nil {
			return 0, err
		}
		mean += sum(syncsLine, metrics) / members
	}
	return mean, nil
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
