//go:build long

package e2e

import (
	"bytes"
	"fmt"
	"time"
)

// Sizes of the chart in pixels. The panels are one below the other.
const (
	chartWidth  = 720
	panelHeight = 110
	plotLeft    = 70
	plotHeight  = 70
	chartPoints = 120 // of each line
)

// line is one line of a panel. It has a value for each of chartPoints equal parts of the time.
type line struct {
	name   string
	values []float64
}

// chart draws the figures over time as an SVG that is readable on light and on dark pages.
func (m *measurements) chart() []byte {
	length := time.Since(m.started)
	panels := []struct {
		title string
		lines []line
	}{
		{"deposit, ms", []line{{"median", m.latencies(0.5, length)}, {"99th percentile", m.latencies(0.99, length)}}},
		{"memory (RSS), MiB", []line{{"", m.highest(length, func(s sample) float64 { return s.memory })}}},
		{"file, MiB", []line{{"", m.highest(length, func(s sample) float64 { return s.file })}}},
		{"open files and goroutines", []line{
			{"open files", m.highest(length, func(s sample) float64 { return s.descriptors })},
			{"goroutines", m.highest(length, func(s sample) float64 { return s.goroutines })},
		}},
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12">
<style>
text { fill: #333 } .axis { stroke: #999 } .a { stroke: #0969da } .b { stroke: #c4580a } text.a { fill: #0969da; stroke: none } text.b { fill: #c4580a; stroke: none }
@media (prefers-color-scheme: dark) { text { fill: #ccc } .a { stroke: #58a6ff } .b { stroke: #f0883e } text.a { fill: #58a6ff } text.b { fill: #f0883e } }
</style>
`, chartWidth, len(panels)*panelHeight+20)
	for i, p := range panels {
		drawPanel(&b, i*panelHeight+24, p.title, p.lines)
	}
	fmt.Fprintf(&b, "<text x=\"%d\" y=\"%d\">0</text><text x=\"%d\" y=\"%[2]d\" text-anchor=\"end\">%[4]v minutes</text>\n</svg>\n",
		plotLeft, len(panels)*panelHeight+12, chartWidth-10, length.Round(time.Minute).Minutes())
	return b.Bytes()
}

// drawPanel draws lines that share a scale, from 0 to their highest value.
func drawPanel(b *bytes.Buffer, top int, title string, lines []line) {
	highest := 1.0
	for _, l := range lines {
		for _, v := range l.values {
			highest = max(highest, v)
		}
	}
	fmt.Fprintf(b, "<text x=\"%d\" y=\"%d\">%s</text>\n", plotLeft, top-8, title)
	fmt.Fprintf(b, "<text x=\"%d\" y=\"%d\" text-anchor=\"end\">%.0f</text><text x=\"%[1]d\" y=\"%[4]d\" text-anchor=\"end\">0</text>\n", plotLeft-6, top+8, highest, top+plotHeight)
	fmt.Fprintf(b, "<path class=\"axis\" fill=\"none\" d=\"M%d %dV%dH%d\"/>\n", plotLeft, top, top+plotHeight, chartWidth-10)
	for i, l := range lines {
		class := string(rune('a' + i))
		fmt.Fprintf(b, "<text class=\"%s\" x=\"%d\" y=\"%d\" text-anchor=\"end\">%s</text>\n<polyline class=\"%[1]s\" fill=\"none\" stroke-width=\"1.5\" points=\"",
			class, chartWidth-10-(len(lines)-1-i)*110, top-8, l.name)
		for n, v := range l.values {
			x := plotLeft + float64(n)*(chartWidth-10-plotLeft)/(chartPoints-1)
			fmt.Fprintf(b, "%.1f,%.1f ", x, float64(top+plotHeight)-v/highest*plotHeight)
		}
		b.WriteString("\"/>\n")
	}
}

// latencies returns a quantile of the deposits, in milliseconds, for each part of the time.
func (m *measurements) latencies(quantile float64, length time.Duration) (all []float64) {
	part := length/chartPoints + 1
	for i := range time.Duration(chartPoints) {
		all = append(all, float64(m.quantile(quantile, i*part, (i+1)*part))/float64(time.Millisecond))
	}
	return all
}

// highest returns the highest value of the samples in each part of the time. A part without a sample repeats the
// last value.
func (m *measurements) highest(length time.Duration, value func(sample) float64) []float64 {
	all, part := make([]float64, chartPoints), length/chartPoints+1
	for _, s := range m.samples {
		i := min(s.at/part, chartPoints-1)
		all[i] = max(all[i], value(s))
	}
	for i := 1; i < len(all); i++ {
		if all[i] == 0 {
			all[i] = all[i-1]
		}
	}
	return all
}
