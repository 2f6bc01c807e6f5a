//go:build long

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// measurements are the figures of a soak.
type measurements struct {
	started time.Time
	file    string // the relay's database
	metrics string // URL

	samples  []sample
	repeated int // webhooks and forwarded envelopes that arrived more than once

	deposits sync.Mutex // guards the fields below
	took     []deposit
	refused  int
	cut      int // deposits without an answer
}

// sample is the state of the relay at a moment.
type sample struct {
	at                                    time.Duration // since the start
	memory, file, descriptors, goroutines float64       // the first two in MiB
}

// deposit is a deposit that was answered with success.
type deposit struct{ at, took time.Duration }

func newMeasurements(start time.Time, file, metrics string) *measurements {
	return &measurements{started: start, file: file, metrics: metrics}
}

// deposited records a deposit.
func (m *measurements) deposited(began time.Time, err error) {
	m.deposits.Lock()
	defer m.deposits.Unlock()
	if _, refused := err.(*refusal); refused {
		m.refused++
	} else if err != nil {
		m.cut++
	} else {
		m.took = append(m.took, deposit{time.Since(m.started), time.Since(began)})
	}
}

// sample records the state of the process pid. A process that is too busy to answer gives no sample.
func (m *measurements) sample(pid int) {
	goroutines, err := m.goroutines()
	if err != nil {
		return
	}
	s := sample{at: time.Since(m.started), goroutines: goroutines}
	if info, err := os.Stat(m.file); err == nil {
		s.file = mebibytes(info.Size())
	}
	if open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid)); err == nil {
		s.descriptors = float64(len(open))
	}
	if text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid)); err == nil {
		pages, _ := strconv.ParseInt(strings.Fields(string(text))[1], 10, 64)
		s.memory = mebibytes(pages * int64(os.Getpagesize()))
	}
	m.samples = append(m.samples, s)
}

func (m *measurements) goroutines() (n float64, err error) {
	client := http.Client{Timeout: 2 * time.Second}
	defer client.CloseIdleConnections()
	resp, err := client.Get(m.metrics)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\ngo_goroutines ")
	_, err = fmt.Sscan(rest, &n)
	return n, err
}

// quantile returns the time within which the given part of the deposits between two moments was answered.
func (m *measurements) quantile(part float64, from, to time.Duration) time.Duration {
	var all []time.Duration
	for _, d := range m.took {
		if from <= d.at && d.at < to {
			all = append(all, d.took)
		}
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[int(part*float64(len(all)-1))]
}

// report prints the figures. A long run, which make soak starts, also draws the chart of the documentation.
func (s *soak) report(t testing.TB) {
	t.Helper()
	length := time.Since(s.started)
	last := s.samples[len(s.samples)-1]
	highest := 0.0
	for _, x := range s.samples {
		highest = max(highest, x.memory)
	}
	fmt.Printf("\nsoak: %v, %d rounds, seed %d, %d processors\n", length.Round(time.Second), s.rounds, s.seed, runtime.NumCPU())
	fmt.Printf("\n| | |\n|---|---:|\n")
	for _, row := range []struct {
		name  string
		value any
	}{
		{"envelopes sent", len(s.took) + s.refused + s.cut},
		{"acknowledged", len(s.took)},
		{"refused (full, busy)", s.refused},
		{"without an answer (killed)", s.cut},
		{"copies fetched and removed by their owners", s.ledger.count(gone)},
		{"acknowledged and lost", 0}, // a loss has failed the test before
		{"envelopes sent on to another relay", len(s.travels)},
		{"webhooks acknowledged and delivered", len(s.webhooks)},
		{"webhooks and forwarded envelopes that came twice", s.repeated},
		{"OpenPayload messages and chunks delivered", s.payloads},
		{"backups", s.backups},
		{"deposit, median", s.quantile(0.5, 0, length).Round(100 * time.Microsecond)},
		{"deposit, 99th percentile", s.quantile(0.99, 0, length).Round(time.Millisecond)},
		{"highest memory (RSS), with the mapped file", fmt.Sprintf("%.0f MiB", highest)},
		{"file at the end", fmt.Sprintf("%.0f MiB", last.file)},
	} {
		fmt.Printf("| %s | %v |\n", row.name, row.value)
	}
	if path := os.Getenv("HOLDMAIL_E2E_CHART"); path != "" {
		if err := os.WriteFile(path, s.chart(), 0o644); err != nil {
			t.Error(err)
		}
	}
}
