package main

import (
	"fmt"
	"math"
	"os"
	"regexp"
	"runtime"
	"sort"
	"strings"
	"time"
)

// series has the figures of one row and store, for each round. It is empty if the store cannot run the row.
type series [][]figure

// summary is NaN for an empty series.
func (s series) summary(index int, of func(figure) float64) (median, least, most float64) {
	if len(s) == 0 {
		return math.NaN(), math.NaN(), math.NaN()
	}
	var values []float64
	for _, round := range s {
		values = append(values, of(round[index]))
	}
	sort.Float64s(values)
	return (values[(len(s)-1)/2] + values[len(s)/2]) / 2, values[0], values[len(s)-1]
}

func printSetup(stores []*store) {
	var versions []string
	for _, s := range stores {
		versions = append(versions, strings.TrimSpace(s.name+" "+s.version))
	}
	processor := runtime.GOARCH
	info, _ := os.ReadFile("/proc/cpuinfo")
	if match := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); match != nil {
		processor = string(match[1])
	}
	fmt.Printf("Measured on %s with %s, on %d cores (%s).\n",
		time.Now().Format("2006-01-02"), strings.Join(versions, ", "), runtime.NumCPU(), processor)
	fmt.Printf("Medians and ranges with `-rounds %d -seconds %g -warmup %g -at %s`.\n", *rounds, *seconds, *warmup, *at)
	if strings.Contains(*rowList, "calls") {
		fmt.Printf("The calls have `-seed %d -secure=%t`.\n", *seed, *secure)
	}
	if *retryAfter > 0 {
		fmt.Printf("During faults, callers retry after %s, and a call's time includes all its attempts.\n", *retryAfter)
	}
	if *roundTrip > 0 {
		fmt.Printf("The round trip between nodes is %s.\n", *roundTrip)
	}
}

func printHeader(stores []*store, first row) {
	cells := []string{"Figure"}
	for _, s := range stores {
		cells = append(cells, s.name)
	}
	cells = append(cells, "Ratio to "+stores[len(stores)-1].name)
	if first.bench != "" {
		cells = append(cells, "`recoverkv bench ...`")
	} else {
		cells = append(cells, "CPU time (µs)", "Context switches", "Writes per fsync")
	}
	fmt.Printf("\n| %s |\n%s|\n", strings.Join(cells, " | "), strings.Repeat("|---", len(cells)))
}

// lines has a line for each figure of a row. A ratio above 1 means better than the last store.
func lines(r row, results []series) (text string) {
	if len(results[0]) == 0 {
		return ""
	}
	value := func(f figure) float64 { return f.value }
	for i, first := range results[0][0] {
		cells := []string{first.name}
		var ratios []float64
		base, _, _ := results[len(results)-1].summary(i, value)
		for _, s := range results {
			median, least, most := s.summary(i, value)
			cell, ratio := "not measured", median/base
			if !math.IsNaN(median) {
				cell = number(median)
			}
			if len(s) > 1 && !math.IsNaN(median) {
				cell += fmt.Sprintf(" (%s to %s)", number(least), number(most))
			}
			if first.lowerIsBetter {
				ratio = 1 / ratio
			}
			cells, ratios = append(cells, cell), append(ratios, ratio)
		}
		cells = append(cells, perStore(ratios[:len(ratios)-1]))
		medians := func(of func(figure) float64) string {
			values := make([]float64, len(results))
			for j, s := range results {
				values[j], _, _ = s.summary(i, of)
			}
			return perStore(values)
		}
		switch {
		case r.bench == "":
			cells = append(cells, medians(func(f figure) float64 { return f.cost.cpuMicroseconds }),
				medians(func(f figure) float64 { return f.cost.switches }),
				medians(func(f figure) float64 { return f.batch }))
		case i == 0:
			cells = append(cells, "`"+r.bench+"`")
		default:
			cells = append(cells, "the same runs")
		}
		text += "| " + strings.Join(cells, " | ") + " |\n"
	}
	return text
}

// perStore has a dash for each unknown value, and is empty if all are unknown.
func perStore(values []float64) string {
	texts, known := make([]string, len(values)), false
	for i, value := range values {
		if texts[i] = "-"; value > 0 && !math.IsInf(value, 0) {
			texts[i], known = number(value), true
		}
	}
	if !known {
		return ""
	}
	return strings.Join(texts, " / ")
}

// number has at least two significant digits, and separators of thousands.
func number(value float64) string {
	switch {
	case value < 0.1:
		return fmt.Sprintf("%.2g", value)
	case value < 10:
		return fmt.Sprintf("%.2f", value)
	case value < 100:
		return fmt.Sprintf("%.1f", value)
	}
	text := fmt.Sprintf("%.0f", value)
	for end := len(text) - 3; end > 0; end -= 3 {
		text = text[:end] + "," + text[end:]
	}
	return text
}
