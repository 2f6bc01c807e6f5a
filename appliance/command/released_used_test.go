//go:build linux

package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/relay/subscription"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
)

// write_used in testdata/released/write.sh says what has happened in used.tar.gz. The alerts of its relay are tested in
// package server, which can make a round of checks without waiting.

func TestReleasedRelayKeepsItsLossesAndBackupResults(t *testing.T) {
	forReleasesWith(t, "used.tar.gz", func(t *testing.T, h releasedHome) {
		h.serveUsed(t)
		status, want := h.recorded(t, "used.json", "status")[0].(map[string]any), map[string]any{}
		for _, member := range []string{"losses", "backup", "backupResults"} {
			want[member] = status[member]
		}
		wantValues(t, "status", h.run(t, "status", "--json"), []any{want})
	})
}

func TestReleasedDismissalOfTheRelayHolds(t *testing.T) {
	forReleasesWith(t, "used.tar.gz", func(t *testing.T, h releasedHome) {
		h.serveUsed(t)
		report, stderr, _ := h.try(t, "doctor", "relay") // it finds problems
		if !bytes.Contains(report, []byte("whole backup has failed")) || bytes.Contains(report, []byte("database backup has failed")) {
			t.Errorf("doctor:\n%s%s\nwant the failure of the whole backup, and not the dismissed one of the database", report, stderr)
		}
	})
}

func TestReleasedRelayKnowsWhichOnionKeyIsSaved(t *testing.T) {
	forReleasesWith(t, "used.tar.gz", func(t *testing.T, h releasedHome) {
		saved := untar(t, releasedFile(t, h.release, "used.tar.gz"))["data/backup.onion"].contents
		h.serveUsed(t, "HOLDMAIL_ONION_NAME="+strings.TrimSpace(string(saved)))
		var status struct{ Endpoint, UnsavedOnion string }
		must(t, json.Unmarshal(h.run(t, "status", "--json"), &status))
		if !strings.Contains(status.Endpoint, ".onion") || status.UnsavedOnion != "" {
			t.Errorf("status = %+v; want an onion address whose key is saved", status)
		}
	})
}

func TestReleasedBackupsContinueWithTheirNumbersAndID(t *testing.T) {
	forReleasesWith(t, "used.tar.gz", func(t *testing.T, h releasedHome) {
		h.serveUsed(t)
		folder := t.TempDir()
		h.run(t, "backup", "--whole", "--unencrypted", folder)
		made, err := filepath.Glob(folder + "/holdmail-*")
		if err != nil || len(made) != 1 || !strings.HasPrefix(filepath.Base(made[0]), "holdmail-0003-") {
			t.Fatalf("backups = %q, %v; want one with the number 3", made, err)
		}
		// The id in the name depends on the machine too.
		id := h.recorded(t, "used.json", "manifest")[0].(map[string]any)["dataId"].(string)
		manifest := untar(t, releasedFile(t, "", made[0]))["manifest.json"].contents
		wantValues(t, "manifest", manifest, []any{map[string]any{"dataId": id}})
	})
}

func TestReleasedRecordSaysWhichBackupsAreOfItsStore(t *testing.T) {
	forReleasesWith(t, "failed-start.json", func(t *testing.T, h releasedHome) { // earlier releases have no backup.store
		h.serveUsed(t)
		h.run(t, "backup", "--whole", "--unencrypted", t.TempDir())
		// Another store, or a record that cannot be read, would make it name the new backup.
		wantFile(t, h.path+"/data/backup.store", string(untar(t, releasedFile(t, h.release, "used.tar.gz"))["data/backup.store"].contents))
	})
}

func TestReleasedLossIsNotReportedAgain(t *testing.T) {
	forReleasesWith(t, "used.tar.gz", func(t *testing.T, h releasedHome) {
		way, _ := h.serveUsed(t)
		read := append([]string{"read"}, way...)
		if _, warnings, err := h.try(t, read...); err != nil || bytes.Contains(warnings, []byte("warning")) {
			t.Errorf("read: %v\n%s\nwant no warning", err, warnings)
		}
		_, warnings, err := h.try(t, append(read, "--mail", t.TempDir())...)
		if err != nil || !bytes.Contains(warnings, []byte("1 message expired")) || !bytes.Contains(warnings, []byte("1 deposit was refused")) {
			t.Errorf("read with a new folder: %v\n%s\nwant an expired message and a refused one", err, warnings)
		}
	})
}

func TestReleasedDismissalOfPullHolds(t *testing.T) {
	forReleasesWith(t, "used.tar.gz", func(t *testing.T, h releasedHome) {
		way, _ := h.serveUsed(t)
		report, stderr, _ := h.try(t, append([]string{"doctor", "home", "--exec", "/bin/false", "--any-computer"}, way...)...) // it finds problems
		if !bytes.Contains(report, []byte("hook door")) || bytes.Contains(report, []byte("hook shop")) {
			t.Errorf("doctor:\n%s%s\nwant the refusal of the hook door, and not the dismissed one of shop", report, stderr)
		}
	})
}

func TestReleasedPullRepeatsNoAlertAndNoWarning(t *testing.T) {
	forReleasesWith(t, "used.tar.gz", func(t *testing.T, h releasedHome) {
		way, alerts := h.serveUsed(t)
		pull := append([]string{"pull", "--once", "--exec", "/bin/false", "--any-computer", "--alert-url", releasedOnion + "/alerts"}, way...)
		if _, log, err := h.try(t, pull...); err != nil || bytes.Contains(log, []byte("refused")) {
			t.Errorf("pull: %v\n%s\nwant no warning of the refusals that it has logged before", err, log)
		}
		// A reminder is due a week after the release has posted.
		if got := strings.Join(drain(alerts), "\n"); strings.Contains(got, "Problem") || strings.Contains(got, "Resolved") {
			t.Errorf("pull has posted:\n%s\nwant at most a reminder", got)
		}
		h.run(t, append(pull, "--state", t.TempDir())...)
		if got := strings.Join(drain(alerts), "\n"); !strings.Contains(got, "Problem: hook door") || !strings.Contains(got, "Problem: hook shop") {
			t.Errorf("with a new folder, pull has posted:\n%s\nwant the problems of both hooks", got)
		}
	})
}

// serveUsed unpacks used.tar.gz, and starts its relay. It returns the flags with which a command reaches the relay by
// the name that the release has used, and the alerts that are posted on that way.
func (h releasedHome) serveUsed(t testing.TB, settings ...string) (way []string, alerts chan string) {
	t.Helper()
	h.unpack(t, "used.tar.gz")
	relay := proxytest.To(h.serve(t, append(settings, "HOLDMAIL_PUBLIC_URL=", "HOLDMAIL_MAILBOXES="+h.path+"/owners")...))
	alerts = make(chan string, 16)
	proxy := startSocksProxy(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/alerts" {
			relay.ServeHTTP(w, r)
		} else if text, err := io.ReadAll(r.Body); err == nil {
			alerts <- string(text)
		}
	})
	return []string{"--relay", releasedOnion, "--socks", proxy}, alerts
}

// The release was killed when the first of three deliveries was accepted only according to pull-ledger.db-results.
func TestReleasedResultsOfAKilledPullCount(t *testing.T) {
	forReleasesWith(t, "results.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "results.tar.gz")
		h.wantRecorded(t, "results.json", "log", h.run(t, "hook", "log", "--json"))
	})
}

// The release was killed in the second of three deliveries.
func TestReleasedKilledPullGoesOn(t *testing.T) {
	forReleasesWith(t, "killed.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "killed.tar.gz")
		wantSameHooks(t, releasedFile(t, "", h.config("hooks")))
		h.wantRecorded(t, "killed.json", "log", h.run(t, "hook", "log", "--json"))
		program := h.write(t, "program", []byte("#!/bin/sh\necho \"$(cat) ${HOLDMAIL_REPEAT:+again}\" >>"+h.path+"/runs\n"))
		must(t, os.Chmod(program, 0o700))
		const longest = "3650" // the deliveries grow older
		h.run(t, "pull", "--once", "--any-computer", "--relay", h.serve(t, "ARCHON_DIDCOMM_DB=memory"), "--exec", program, "--log-days", longest)
		wantFile(t, h.path+"/runs", "second again\nthird \n")
	})
}

// The report ends when the mail would have expired, so the test moves the time at which the release has left the store.
func TestReleasedRelayFindsTheMailThatItHasLeftBehind(t *testing.T) {
	forReleasesWith(t, "moved.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "moved.tar.gz", append(h.retimed(t, "moved.tar.gz", "left", time.Now().Add(-time.Hour)), "/home/ann", h.path)...)
		if last := relayfile.LastStore(h.path + "/data"); last != h.path+"/data" {
			t.Errorf("the store of the last start = %q; want %s/data", last, h.path)
		}
		h.serve(t, "HOME="+h.path)
		wantValues(t, "status", h.run(t, "status", "--json"), jsonValues(t, []byte(`{"leftBehind":[{"store":"`+h.path+`/old","messages":1}]}`)))
	})
}

// The report of a loss ends when the mail would have expired, so the test moves the times that the release has written.
func TestReleasedRelayStillReportsItsLostStore(t *testing.T) {
	forReleasesWith(t, "lost.tar.gz", func(t *testing.T, h releasedHome) {
		lost := time.Now().UTC().Add(-time.Hour)
		moved := append(h.retimed(t, "lost.tar.gz", "lost", lost), h.retimed(t, "lost.tar.gz", "lostUntil", lost.Add(24*time.Hour))...)
		h.unpack(t, "lost.tar.gz", append(moved, "/home/ann", h.path)...)
		h.serve(t, "HOME="+h.path)
		wantValues(t, "status", h.run(t, "status", "--json"), jsonValues(t, []byte(`{"store":{"lost":"`+lost.Format(time.RFC3339)+`"}}`)))
	})
}

// The release has last run on a stale copy. Its report ends when the mail would have expired, so the test moves that time.
func TestReleasedRecordTellsCopiesOfAFileApart(t *testing.T) {
	for _, tt := range []struct {
		name, file string
		left       time.Duration // of the release's report
		want       int
	}{
		{"the report goes on", "data/holdmail.db", time.Hour, 1},
		{"the report has ended", "data/holdmail.db", -time.Hour, 0},
		{"the original is back", "original.db", time.Hour, 0},
		{"an earlier copy is behind", "stale.db", -time.Hour, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			forReleasesWith(t, "behind.tar.gz", func(t *testing.T, h releasedHome) {
				h.unpack(t, "behind.tar.gz", append(h.retimed(t, "behind.tar.gz", "mailUntil", time.Now().Add(tt.left)), "/home/ann", h.path)...)
				must(t, os.Rename(filepath.Join(h.path, tt.file), h.path+"/data/holdmail.db"))
				h.serve(t, "HOME="+h.path)
				if status := h.run(t, "status", "--json"); bytes.Count(status, []byte(`"problem":"it is another copy`)) != tt.want {
					t.Errorf("status:\n%s\nwant %d reports of another copy", status, tt.want)
				}
			})
		})
	}
}

func TestReleasedNotificationURLIsRestored(t *testing.T) {
	forReleasesWith(t, "nightly.json", func(t *testing.T, h releasedHome) { // earlier fixtures have no such URL
		h.run(t, "restore", "--key", releasedCopy(t, h.release, "recovery-key.txt"), releasedCopy(t, h.release, "without-mail.tar.age"))
		h.wantNotificationURL(t, "whole.json", subscription.NewFile(h.path+"/data/notify.json"))
	})
}

// wantNotificationURL checks that the URL which a wallet has set counts until the time that the release has promised. A
// relay would go by the real time.
func (h releasedHome) wantNotificationURL(t testing.TB, file string, urls subscription.Document) {
	t.Helper()
	set := h.recorded(t, file, "notify")[0].(map[string]any)
	expires, err := time.Parse(time.RFC3339, set["expires"].(string))
	must(t, err)
	now := expires.Add(-time.Second)
	s, err := subscription.Open(subscription.Options{URLs: urls, Codes: subscription.NewFile(""), Max: 1, Now: func() time.Time { return now }})
	must(t, err)
	if got := s.URL(set["did"].(string)); got != set["url"] {
		t.Errorf("URL = %q; want %s", got, set["url"])
	}
	now = expires
	if got := s.URL(set["did"].(string)); got != "" {
		t.Errorf("URL at %v = %q; want none", now, got)
	}
}

func TestReleasedSettingsOfNightlyBackupsAreRead(t *testing.T) {
	forReleasesWith(t, "nightly.json", func(t *testing.T, h releasedHome) {
		defer func(root string) { installed.Root = root }(installed.Root)
		installed.Root = h.path
		h.write(t, "etc/holdmail/backup.json", releasedFile(t, h.release, "nightly.json"))
		n, err := recovery.ReadNightly()
		if err != nil || n.Folder != "/mnt/usb/backups" || n.Disk != "/mnt/usb" || n.Keep != 3 || len(n.Keys) != 1 || fmt.Sprint(n.Keys[0]) != h.nightlyKey(t) {
			t.Errorf("settings = %+v, %v; want three backups in /mnt/usb/backups on /mnt/usb, for %s", n, err, h.nightlyKey(t))
		}
	})
}

// nightlyKey returns the public key that age-keygen has noted beside the recovery key.
func (h releasedHome) nightlyKey(t testing.TB) string {
	t.Helper()
	_, rest, _ := strings.Cut(string(releasedFile(t, h.release, "recovery-key.txt")), "public key: ")
	return strings.Fields(rest)[0]
}
