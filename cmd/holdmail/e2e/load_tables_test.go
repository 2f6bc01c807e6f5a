//go:build slow && load

package e2e

import (
	"fmt"
	"slices"
	"strings"
)

// comparedRow has the figures of the old and the new program in each round.
type comparedRow struct {
	store, name string
	figures     [2][]figure
}

// ratioTable returns the table that compares the programs.
func ratioTable(rows []comparedRow) string {
	table := "| store | a second | old | new | new / old | range of that | µs of the old | of the new | syncs of the old | of the new |\n" +
		"|---|---|" + strings.Repeat("---:|", 8) + "\n"
	for _, m := range rows {
		table += "| " + strings.Join(m.cells(), " | ") + " |\n"
	}
	return table
}

// cells returns a row of ratioTable. The ratio is the median of the ratios of the rounds.
func (m comparedRow) cells() []string {
	var ratios []float64
	for round, old := range m.figures[0] {
		ratios = append(ratios, m.figures[1][round].value/old.value)
	}
	format := "%.0f"
	if m.name == memoryRow {
		format = "%.1f"
	}
	return slices.Concat(
		[]string{m.store, m.name},
		m.medians(format, func(f figure) float64 { return f.value }),
		[]string{fmt.Sprintf("%.2f", middle(ratios)), fmt.Sprintf("%.2f to %.2f", slices.Min(ratios), slices.Max(ratios))},
		m.medians("%.0f", func(f figure) float64 { return float64(f.processor.Microseconds()) }),
		m.medians("%.2f", func(f figure) float64 { return f.syncs }),
	)
}

// medians returns a cell for each program. It is empty if that part of the figures was not measured.
func (m comparedRow) medians(format string, part func(figure) float64) []string {
	cells := make([]string, len(m.figures))
	for i, figures := range m.figures {
		var values []float64
		for _, f := range figures {
			values = append(values, part(f))
		}
		if median := middle(values); median != 0 {
			cells[i] = fmt.Sprintf(format, median)
		}
	}
	return cells
}

// middle returns the median.
func middle(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// manualTable returns the rates of the new program as docs/scaling.md has them.
func manualTable(rows []comparedRow) string {
	table := "| per second | file | file, slow disk | Redis |\n|---|---:|---:|---:|\n"
	for _, c := range comparisons() {
		if c.name != memoryRow {
			table += fmt.Sprintf("| %s | %s | %s | %s |\n", c.name, newRate(rows, onFile, c.name), newRate(rows, onSlowDisk, c.name), newRate(rows, onRedis, c.name))
		}
	}
	return table
}

// newRate returns the rate of the new program with commas between the thousands, or "" if it was not measured.
func newRate(rows []comparedRow, store, name string) string {
	at := slices.IndexFunc(rows, func(m comparedRow) bool { return m.store == store && m.name == name })
	if at < 0 {
		return ""
	}
	digits := rows[at].medians("%.0f", func(f figure) float64 { return f.value })[1]
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
