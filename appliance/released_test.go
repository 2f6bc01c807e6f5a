package appliance

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/status"
)

// The relay of each release has posted three problems: its clock, its unknown address, and a failed whole backup. An
// expired message and a failed backup of the database were dismissed. See write_used in write.sh beside the fixtures.
func TestReleasedAlertsAreOnlyRemindedOf(t *testing.T) {
	archives, err := filepath.Glob("../cmd/holdmail/testdata/released/*/used.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("archives = %v, %v; want some", archives, err)
	}
	for _, archive := range archives {
		t.Run(filepath.Base(filepath.Dir(archive)), func(t *testing.T) {
			posts := make(chan string, 16)
			a := startUnwatched(t, releasedConfig(t, archive, posts), func(s *status.Snapshot) { s.ClockSynced = false })
			postedAt := func(now time.Time) (text string) {
				a.alerts.watcher.Round(t.Context(), a.alerts.watcher.Round(t.Context(), now))
				for len(posts) > 0 {
					text += <-posts
				}
				return text
			}
			stopped := releasedTime(t, filepath.Join(filepath.Dir(archive), "used.json"))
			if got := postedAt(stopped.Add(time.Hour)); got != "" {
				t.Errorf("after an hour, the relay has posted:\n%s\nwant nothing", got)
			}
			// A week without a backup would be a new problem, so the last one moves on.
			const week = 7 * 24 * time.Hour
			figures := a.figures
			a.figures = func(ctx context.Context) status.Snapshot {
				s := figures(ctx)
				s.Backup = &status.Backup{Time: stopped.Add(week)}
				return s
			}
			got := postedAt(stopped.Add(week))
			if strings.Count(got, "Reminder: ") != 3 || strings.Contains(got, "Problem: ") || strings.Contains(got, "Resolved") {
				t.Errorf("after a week, the relay has posted:\n%s\nwant three reminders", got)
			}
		})
	}
}

func TestReleasedAlertOfAFailedStartIsResolved(t *testing.T) {
	folder := "../cmd/holdmail/testdata/released/3b302049"
	posts := make(chan string, 16)
	c := releasedConfig(t, folder+"/used.tar.gz", posts)
	c.StateFolder = t.TempDir()
	text, err := os.ReadFile(folder + "/failed-start.json")
	if err := errors.Join(err, os.WriteFile(failedStartFile(c), text, 0o600)); err != nil {
		t.Fatal(err)
	}
	a := startUnwatched(t, c, func(s *status.Snapshot) { s.ClockSynced = false })
	a.alerts.watcher.Round(t.Context(), a.alerts.watcher.Round(t.Context(), releasedTime(t, folder+"/used.json")))
	if len(posts) != 1 {
		t.Fatalf("the relay has made %d posts, want one", len(posts))
	}
	if got := <-posts; !strings.Contains(got, "Resolved: the relay cannot start: creating the data folder") {
		t.Errorf("the relay has posted:\n%s\nwant the end of the failed start", got)
	}
}

// releasedConfig unpacks an archive, and returns the settings of the relay in it. Its alerts go to posts.
func releasedConfig(t *testing.T, archive string, posts chan<- string) config.Config {
	t.Helper()
	home := t.TempDir()
	if err := unpackReleased(archive, home); err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body) // the test notices what is missing
		posts <- string(text)
	}))
	proxy.Listener = releasedProxy{proxy.Listener}
	proxy.Start()
	t.Cleanup(proxy.Close)
	c, _, err := config.Load(config.Flags{}, []string{
		"HOLDMAIL_DATA=" + home + "/data", "HOLDMAIL_MAILBOXES=" + home + "/owners", "ARCHON_BIND_ADDRESS=127.0.0.1",
		"HOLDMAIL_ALERT_URL=http://lbtgmztgmztgmztgmztgmztgmztgmztgmztgmztgmztgmztgmztmn5ad.onion/alerts",
		"ARCHON_DIDCOMM_TOR_PROXY=" + proxy.Listener.Addr().String(),
	})
	if err != nil {
		t.Fatal(err)
	}
	c.Port = 0
	return c
}

// releasedTime returns the time of the last status of a release.
func releasedTime(t *testing.T, file string) time.Time {
	t.Helper()
	var recorded struct{ Status [1]struct{ Time time.Time } }
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &recorded)
	}
	if err != nil {
		t.Fatal(err)
	}
	return recorded.Status[0].Time
}

func unpackReleased(archive, folder string) error {
	f, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		return err
	}
	for r := tar.NewReader(unzipped); ; {
		header, err := r.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if header.Typeflag != tar.TypeReg {
			continue
		}
		path := filepath.Join(folder, header.Name)
		contents, err := io.ReadAll(r)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, contents, 0o600)); err != nil {
			return err
		}
	}
}

// releasedProxy returns connections that have asked for any name by SOCKS5.
type releasedProxy struct{ net.Listener }

func (l releasedProxy) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	// skip reads n bytes and returns the last, which is the length of what follows. The server notices a broken connection.
	skip := func(n int) int {
		b := make([]byte, n+1)
		io.ReadFull(c, b[1:])
		return int(b[n])
	}
	skip(skip(2)) // the methods
	c.Write([]byte{5, 0})
	skip(skip(5) + 2) // the name and the port
	c.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	return c, nil
}
