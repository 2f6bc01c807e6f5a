//go:build slow && load

package e2e

import (
	"fmt"
	"slices"
	"strings"
)

// comparedRow has the figures of the old and the new program in each round.
type comparedRow struct {
	group, name string
	figures     [2][]figure
}

// markdownTable returns a table below its title, or "" if it has no rows. The first columns hold text, and the others numbers.
func markdownTable(title string, textColumns int, head []string, rows [][]string) string {
	if len(rows) == 0 {
		return ""
	}
	line := func(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
	table := "\n" + title + "\n\n" + line(head) + "|" + strings.Repeat("---|", textColumns) + strings.Repeat("---:|", len(head)-textColumns) + "\n"
	for _, cells := range rows {
		table += line(cells)
	}
	return table
}

// rateTable compares the rates of the programs, and their processor time for a message.
func rateTable(rows []comparedRow) string {
	var cells [][]string
	for _, m := range rows {
		cells = append(cells, append(m.ratioCells("%.0f"), m.perMessage("%.0f", func(f figure) int64 { return f.processor.Microseconds() })...))
	}
	return markdownTable("Rates; more is better:", 2,
		[]string{"rows", "a second", "old", "new", "new / old", "range", "µs of the old", "of the new"}, cells)
}

// costTable compares the costs of the programs.
func costTable(rows []comparedRow) string {
	var cells [][]string
	for _, m := range rows {
		cells = append(cells, m.ratioCells("%.1f"))
	}
	return markdownTable("Costs; less is better:", 2, []string{"rows", "cost", "old", "new", "new / old", "range"}, cells)
}

// writesTable compares what the programs write to the model of a card.
func writesTable(rows []comparedRow) string {
	var cells [][]string
	for _, m := range rows {
		if m.group == onCard {
			cells = append(cells, slices.Concat([]string{m.name},
				m.perMessage("%.2f", func(f figure) int64 { return f.written.Scattered }),
				m.perMessage("%.0f", func(f figure) int64 { return f.written.Bytes }),
				m.perMessage("%.2f", func(f figure) int64 { return f.written.Flushes })))
		}
	}
	return markdownTable("Writes to the model of a card:", 1,
		[]string{"for each message", "scattered writes, old", "new", "bytes, old", "new", "flushes, old", "new"}, cells)
}

// ratioCells returns the names of the row, its two values, and the median and the range of the ratios of the rounds.
func (m comparedRow) ratioCells(format string) []string {
	var ratios []float64
	for round, old := range m.figures[0] {
		ratios = append(ratios, m.figures[1][round].value/old.value)
	}
	return slices.Concat(
		[]string{m.group, m.name},
		m.medians(format, func(f figure) float64 { return f.value }),
		[]string{fmt.Sprintf("%.2f", middle(ratios)), fmt.Sprintf("%.2f to %.2f", slices.Min(ratios), slices.Max(ratios))},
	)
}

// perMessage is like medians for a sum that is divided by the number of messages.
func (m comparedRow) perMessage(format string, sum func(figure) int64) []string {
	return m.medians(format, func(f figure) float64 { return float64(sum(f)) / float64(f.messages) })
}

// medians returns a cell for each program.
func (m comparedRow) medians(format string, part func(figure) float64) []string {
	cells := make([]string, len(m.figures))
	for i, figures := range m.figures {
		var values []float64
		for _, f := range figures {
			values = append(values, part(f))
		}
		cells[i] = fmt.Sprintf(format, middle(values))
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
	var cells [][]string
	for _, c := range rates() {
		if slices.ContainsFunc(rows, func(m comparedRow) bool { return m.name == c.name }) {
			cells = append(cells, []string{c.name, newRate(rows, onFile, c.name), newRate(rows, onCard, c.name), newRate(rows, onRedis, c.name)})
		}
	}
	return markdownTable("The new program, for docs/scaling.md:", 1, []string{"per second", "file", "file, model of a card", "Redis"}, cells)
}

// newRate returns the rate of the new program with commas between the thousands, or "" if it was not measured.
func newRate(rows []comparedRow, group, name string) string {
	at := slices.IndexFunc(rows, func(m comparedRow) bool { return m.group == group && m.name == name })
	if at < 0 {
		return ""
	}
	digits := rows[at].medians("%.0f", func(f figure) float64 { return f.value })[1]
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
