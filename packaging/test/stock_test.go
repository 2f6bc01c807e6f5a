//go:build box && stock

package test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

// The tests run for minutes in each box, so this has a build tag of its own: "make stock".
func TestBothCommandsOfTheREADMEOnAStockDebian(t *testing.T) {
	downloads := goDownloads(t)
	install, test, later := readmeCommands(t)
	for _, release := range releases() {
		t.Run(release, func(t *testing.T) {
			b := bootWithCheckout(t, release, downloads, "wget")
			// Debian's installer leaves wget and no curl. The user is no administrator until the second installation.
			b.run(t, "rm /usr/bin/curl; mv /etc/sudoers.d/ann /srv/sudoers; loginctl enable-linger ann")
			b.runAs(t, "ann", warmCache)
			t.Log(b.typeIn(t, install+"\n"+later))
			b.runAs(t, "ann", "rm -r .cache/holdmail") // the tests get Go by themselves
			start := time.Now()
			t.Log(b.typeIn(t, "export GOFLAGS=-count=1\n"+test))
			t.Logf("the tests took %v", time.Since(start).Round(time.Second))
			exchangeRealEnvelope(t, b)
			b.run(t, "mv /srv/sudoers /etc/sudoers.d/ann")
			installAgainWithSudo(t, b, "sudo")
		})
	}
}

// exchangeRealEnvelope deposits and fetches an envelope that the library didcomm-node packs and opens.
func exchangeRealEnvelope(t *testing.T, b box) {
	t.Helper()
	const text = "Hello from a stock Debian"
	var task struct {
		DID       string          `json:"did"`
		Pack      []string        `json:"pack,omitempty"`
		Open      []string        `json:"open,omitempty"`
		Keys      json.RawMessage `json:"keys,omitempty"`
		Envelopes []string        `json:"envelopes"`
		Texts     []string        `json:"texts"`
	}
	runLibrary := func() {
		in, err := json.Marshal(task)
		if err != nil {
			t.Fatal(err)
		}
		out := outside(t, `cd appliance/internal/tests/e2e; [ -d node_modules ] || npm ci --ignore-scripts >&2
printf %s "$1" | node envelopes.mjs`, string(in))
		if err := json.Unmarshal([]byte(out), &task); err != nil {
			t.Fatal(err)
		}
	}
	task.DID, task.Pack = strings.TrimSpace(b.runAs(t, "ann", ".local/bin/holdmail identity show")), []string{text}
	runLibrary()
	b.write(t, "srv/envelope", task.Envelopes[0])
	t.Log(b.typeIn(t, "holdmail deposit </srv/envelope\nholdmail fetch --out real\ncmp real/* /srv/envelope"))
	task.Pack, task.Open = nil, []string{b.runAs(t, "ann", "cat holdmail/real/*")}
	runLibrary()
	if len(task.Texts) != 1 || task.Texts[0] != text {
		t.Errorf("the fetched envelope has %q, want %q", task.Texts, text)
	}
}
