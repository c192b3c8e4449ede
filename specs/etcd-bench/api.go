package main

import (
	"fmt"
	"math"
	"os"
	"sort"
	"strings"
	"time"
)

// load measures one or more rows of the comparison through etcd's API.
type load struct {
	name string
	run  func(c *cluster, duration time.Duration) ([]row, error)
	// Loads of puts, gets and watches share one cluster, and so one warm-up. Every other load gets a new cluster.
	sharesCluster bool
	// Whether a new member of etcd must copy a snapshot, and not replay the whole log.
	snapshotsOften bool
}

type row struct {
	name          string
	value         float64
	lowerIsBetter bool
	// What a call, an event or a page has cost the three nodes together.
	cost usage
	// Writes per fsync of a node; 0 if the load has no puts.
	batch float64
}

var loads = []load{
	{name: "start", run: firstPuts},
	{name: "puts-256", run: calls("Puts/s, 256 callers", 256, 100), sharesCluster: true},
	{name: "puts-64", run: calls("Puts/s, 64 callers", 64, 100), sharesCluster: true},
	{name: "puts-16", run: calls("Puts/s, 16 callers", 16, 100), sharesCluster: true},
	{name: "puts-4", run: calls("Puts/s, 4 callers", 4, 100), sharesCluster: true},
	{name: "puts-1", run: calls("Puts/s, 1 caller", 1, 100), sharesCluster: true},
	{name: "gets-256", run: calls("Gets/s, 256 callers", 256, 0), sharesCluster: true},
	{name: "gets-1", run: calls("Gets/s, 1 caller", 1, 0), sharesCluster: true},
	{name: "mixed-256", run: calls("90% gets and 10% puts per second, 256 callers", 256, 10), sharesCluster: true},
	{name: "mixed-16", run: calls("90% gets and 10% puts per second, 16 callers", 16, 10), sharesCluster: true},
	{name: "watches", run: manyWatches, sharesCluster: true},
	{name: "join", run: join, snapshotsOften: true},
	{name: "idle", run: idle},
	{name: "update", run: kubernetesUpdates},
	{name: "list", run: pagedLists},
}

// selectLoads returns the loads whose name, or its part before the hyphen, is in the list. An empty list selects all.
func selectLoads(list string) ([]load, error) {
	var selected []load
	for _, name := range strings.Split(list, ",") {
		before := len(selected)
		for _, candidate := range loads {
			if name == "" || name == candidate.name || strings.HasPrefix(candidate.name, name+"-") {
				selected = append(selected, candidate)
			}
		}
		if len(selected) == before {
			return nil, fmt.Errorf("unknown load %q", name)
		}
	}
	return selected, nil
}

// compare runs the loads on new clusters of the two programs in turn, and prints a table of medians and ranges. An empty
// program stands for etcd.
func compare(programs [2]string, list string, runs int, duration time.Duration, port int) error {
	selected, err := selectLoads(list)
	if err != nil {
		return err
	}
	other := "etcd"
	if programs[1] != "" {
		other = "The other build"
	}
	fmt.Printf("| Load | RecoverKV | %s | Ratio | CPU time (µs) | Context switches | Writes per fsync |\n", other)
	fmt.Println("|---|---|---|---|---|---|---|")
	for len(selected) > 0 {
		count := 1
		for count < len(selected) && selected[0].sharesCluster && selected[count].sharesCluster {
			count++
		}
		var measured [2][][]row
		for run := 0; run < 2*runs; run++ {
			rows, err := runLoads(programs[run%2], selected[:count], duration, port)
			if err != nil {
				return err
			}
			for _, row := range rows {
				fmt.Fprintf(os.Stderr, "%s, %s: %s\n", []string{"RecoverKV", other}[run%2], row.name, number(row.value))
			}
			measured[run%2] = append(measured[run%2], rows)
		}
		printRows(measured[0], measured[1])
		selected = selected[count:]
	}
	return nil
}

func runLoads(program string, selected []load, duration time.Duration, port int) (all []row, err error) {
	var flags []string
	if selected[0].snapshotsOften {
		flags = []string{"--snapshot-count", "1000"}
	}
	c, err := startCluster(port, program, flags)
	if err != nil {
		return nil, err
	}
	defer c.stop()
	if _, err := c.leader(); err != nil {
		return nil, err
	}
	if selected[0].sharesCluster {
		if err := warmUp(c); err != nil {
			return nil, err
		}
	}
	for _, next := range selected {
		rows, err := next.run(c, duration)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", next.name, err)
		}
		c.closeOthers()
		all = append(all, rows...)
	}
	return all, nil
}

func printRows(ours, theirs [][]row) {
	for i, first := range ours[0] {
		sorted := func(runs [][]row, of func(row) float64) (values []float64) {
			for _, run := range runs {
				values = append(values, of(run[i]))
			}
			sort.Float64s(values)
			return values
		}
		median := func(values []float64) float64 { return values[len(values)/2] }
		withRange := func(values []float64) string {
			return fmt.Sprintf("%s (%s to %s)", number(median(values)), number(values[0]), number(values[len(values)-1]))
		}
		both := func(of func(row) float64) string {
			if of(first) == 0 {
				return ""
			}
			return number(median(sorted(ours, of))) + " / " + number(median(sorted(theirs, of)))
		}
		value := func(r row) float64 { return r.value }
		ratio := median(sorted(ours, value)) / median(sorted(theirs, value))
		if first.lowerIsBetter {
			ratio = 1 / ratio
		}
		ratioText := fmt.Sprintf("%.2f", ratio)
		if math.IsInf(ratio, 0) || math.IsNaN(ratio) {
			ratioText = ""
		}
		fmt.Printf("| %s | %s | %s | %s | %s | %s | %s |\n",
			first.name, withRange(sorted(ours, value)), withRange(sorted(theirs, value)), ratioText,
			both(func(r row) float64 { return r.cost.cpuMicroseconds }),
			both(func(r row) float64 { return r.cost.switches }),
			both(func(r row) float64 { return r.batch }))
	}
}

// number has at least two significant digits, and separators of thousands.
func number(value float64) string {
	switch {
	case value < 1:
		return fmt.Sprintf("%.2g", value)
	case value < 100:
		return fmt.Sprintf("%.1f", value)
	}
	text := fmt.Sprintf("%.0f", value)
	for at := len(text) - 3; at > 0; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}
