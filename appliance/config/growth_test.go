//go:build linux

package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

// Only the relay has these settings.

func TestAnUnknownVariableAllocatesLessThanTheTableOfSettings(t *testing.T) {
	const n = 2000
	var text strings.Builder
	environ := []string{"HOME=/home/ann"}
	for i := range n / 2 {
		fmt.Fprintf(&text, "HOLDMAIL_UNKNOWN_%d=1\n", i)
		environ = append(environ, fmt.Sprintf("ARCHON_DIDCOMM_OTHER_%d=1", i))
	}
	table := testing.AllocsPerRun(1, func() { settings(new(Config)) })
	each := testing.AllocsPerRun(1, func() {
		file, _ := envfile.Parse("holdmail.env", []byte(text.String()))
		if l, err := (Sources{Environ: environ, File: file}).Load(); err != nil || len(l.Problems) != n/2 {
			t.Errorf("Load: %v, with %d problems; want %d", err, len(l.Problems), n/2)
		}
	}) / n
	if each > table/2 {
		t.Errorf("an unknown variable allocates %.0f times, and the table %.0f times; want at most half of that", each, table)
	}
}

func TestLoadBuildsTheTableOfSettingsAFewTimes(t *testing.T) {
	table := testing.AllocsPerRun(3, func() { settings(new(Config)) })
	load := testing.AllocsPerRun(3, func() {
		if _, err := (Sources{Environ: []string{"HOME=/home/ann"}}).Load(); err != nil {
			t.Error(err)
		}
	})
	if most := 50 * table; load > most {
		t.Errorf("Load allocates %.0f times, and the table %.0f times; want at most %.0f", load, table, most)
	}
}
