package main

import "testing"

func TestLinesHaveMediansRangesAndRatiosToTheLastStore(t *testing.T) {
	of := func(values ...float64) (s series) {
		for _, v := range values {
			s = append(s, []figure{{name: "Rate", value: 1000 * v, cost: usage{100 * v, v}}, lower("Pause", v)})
		}
		return s
	}
	const want = "| Rate | 3,000 (1,000 to 9,000) | not measured | 1,500 (1,000 to 2,000) | 2.00 / - " +
		"| 300 / - / 150 | 3.00 / - / 1.50 |  |\n" +
		"| Pause | 3.00 (1.00 to 9.00) | not measured | 1.50 (1.00 to 2.00) | 0.50 / - |  |  |  |\n"
	if got := lines(row{}, []series{of(9, 1, 3), nil, of(2, 1)}); got != want {
		t.Errorf("expected\n%sgot\n%s", want, got)
	}
}
