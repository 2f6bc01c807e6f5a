package server

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/status"
)

// startUnwatched starts a relay whose rounds of alerts the test makes. change may alter its figures.
func startUnwatched(t *testing.T, c config.Config, change func(*status.Snapshot)) (relay *Appliance) {
	t.Helper()
	_, stop := start(t, c, func(a *Appliance) {
		relay, a.alerts.run, a.problems.Booted = a, func(context.Context) {}, time.Time{}
		a.figures = func(ctx context.Context) status.Snapshot {
			s := a.snapshot(ctx)
			change(&s)
			return s
		}
	})
	t.Cleanup(stop)
	return relay
}

func TestTheRelayPostsItsProblemsAndSendsHeartbeats(t *testing.T) {
	calls := make(chan string, 100)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		if r.URL.Path == "/didcomm/health" {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		calls <- r.Method + " " + string(text)
	}))
	defer service.Close()
	c := testConfig(t)
	c.AlertURL, c.HeartbeatURL, c.PublicURL = service.URL+"/alerts", service.URL+"/beat", service.URL
	a := startUnwatched(t, c, func(s *status.Snapshot) { s.ClockSynced = false })
	a.alerts.watcher.Round(t.Context(), a.alerts.watcher.Round(t.Context(), time.Now()))
	if len(calls) != 2 || <-calls != "GET " {
		t.Fatalf("%d calls remain, want a heartbeat and then a post", len(calls))
	}
	post := <-calls
	for _, want := range []string{"POST holdmail relay 127.0.0.1:", "Problem: the clock is not synchronised", "timedatectl", c.Endpoint()} {
		if !strings.Contains(post, want) {
			t.Errorf("the post is %q, want %q in it", post, want)
		}
	}
	if got := a.snapshot(t.Context()).Alerts; got.Posts.Sent != 1 || got.Heartbeat.Sent != 1 {
		t.Errorf("figures = %+v and %+v, want one sent of each", got.Posts, got.Heartbeat)
	}
}

func TestAnOnionRelayWithoutAProxySaysThatItSendsNothing(t *testing.T) {
	c := testConfig(t)
	c.OnionName, c.AlertURL = strings.Repeat("a", 56)+".onion", "https://push.invalid/topic"
	c.Mailboxes.File = filepath.Join(t.TempDir(), "owners")
	if err := owners.Allow(c.Mailboxes.File, "did:cid:ann", "https://push.invalid/ann"); err != nil {
		t.Fatal(err)
	}
	found := startUnwatched(t, c, func(*status.Snapshot) {}).problems.Status(t.Context()).Problems
	for _, want := range []string{"no alert can be sent", "notifications to the URLs of owners cannot be sent"} {
		if !slices.ContainsFunc(found, func(p status.Problem) bool { return strings.Contains(p.Text, want) }) {
			t.Errorf("problems = %+v, want %q", found, want)
		}
	}
	if got, want := alertOptions(c).Name, "holdmail relay "+c.OnionName; got != want {
		t.Errorf("name = %q, want %q", got, want)
	}
}

func TestOnlyARelayWithoutAnotherPublicAddressHidesBehindTor(t *testing.T) {
	onion := strings.Repeat("a", 56) + ".onion"
	for _, tt := range []struct {
		onion, public, domain string
		want                  bool
	}{
		{onion: onion, want: true},
		{onion: onion, public: "http://pi.lan:4236", want: true},
		{onion: onion, public: "https://192.168.1.20", domain: "pi.home.arpa", want: true},
		{public: "http://" + onion, want: true},
		{onion: onion, public: "https://relay.example"},
		{onion: onion, domain: "relay.example"},
		{public: "http://pi.lan:4236"},
		{},
	} {
		c := config.Config{OnionName: tt.onion, PublicURL: tt.public}
		c.HTTPS.Domains = strings.Fields(tt.domain)
		if got := wayOut(c).OnlyTor; got != tt.want {
			t.Errorf("%+v: OnlyTor = %t", tt, got)
		}
	}
}

func TestAFullRelayStopsItsHeartbeatAndCanBeFetchedFrom(t *testing.T) {
	c := testConfig(t)
	c.DiskFloor = 1 << 50
	a := startUnwatched(t, c, func(*status.Snapshot) {})
	relay, err := client.New("http://" + a.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if a.canStoreMail(t.Context()) || relay.Health(t.Context()) == nil {
		t.Error("the relay says that it can store mail")
	}
	if err := relay.FetchHealth(t.Context()); err != nil {
		t.Errorf("FetchHealth = %v, want nil", err)
	}
	if err := a.stores.Close(); err != nil || relay.FetchHealth(t.Context()) == nil {
		t.Errorf("FetchHealth = nil after the store was closed (%v), want an error", err)
	}
}

// failStart reports a cause as a process does that ends afterwards, and returns the posts.
func (r *watchedRelay) failStart(cause error, start func() error) (posts []string) {
	r.t.Helper()
	report := failedStart{config: r.config, log: slog.New(slog.DiscardHandler), uptime: func() time.Duration { return time.Hour }}
	if err := report.run(r.t.Context(), cause, start); start == nil && err != cause {
		r.t.Fatalf("the result is %v, want the cause", err)
	}
	return r.push.take(alertTopic)
}

func inUse(port int) error { return fmt.Errorf("listening on %d: %w", port, syscall.EADDRINUSE) }

func TestAFailedStartIsPostedOnceForEachCauseAndResolvedByAStart(t *testing.T) {
	for _, dataFolder := range []string{"present", "missing"} {
		t.Run(dataFolder, func(t *testing.T) {
			r := newWatchedRelay(t)
			r.config.StateFolder = filepath.Join(r.folder, "state")
			if dataFolder == "present" {
				r.must(os.Mkdir(r.config.DataFolder, 0o700))
			}
			invalid := fmt.Errorf("%w: HOLDMAIL_TOKEN=s3cret", config.ErrInvalid)
			for _, step := range []struct {
				cause error
				want  string
			}{{inUse(1), "address already in use"}, {inUse(2), ""}, {invalid, "its settings are wrong\n"}, {inUse(1), ""}, {invalid, ""}} {
				posts := strings.Join(r.failStart(step.cause, nil), "")
				if posts == "" != (step.want == "") || !strings.Contains(posts, step.want) || strings.Contains(posts, "Resolved") {
					t.Fatalf("after %v the posts are %q, want %q", step.cause, posts, step.want)
				}
			}
			r.start()
			if posts := r.watch(time.Hour); len(posts) != 1 || strings.Count(posts[0], "Resolved: the relay cannot start") != 2 {
				t.Errorf("after a start the posts are %q, want the end of both causes", posts)
			}
			if posts := r.failStart(inUse(1), nil); len(posts) > 0 {
				t.Errorf("beside the running relay the posts are %q, want none", posts)
			}
		})
	}
}

func TestAFailedStartHidesTheRelayIfItsAddressInTorIsMistyped(t *testing.T) {
	name := strings.Repeat("a", 50) + ".onio"
	for _, tt := range []struct {
		settings string
		hides    bool
	}{
		{"HOLDMAIL_ONION_NAME=" + name, true},
		{"HOLDMAIL_ONION_NAME=" + name + " HOLDMAIL_PUBLIC_URL=https://relay.example", true},
		{"HOLDMAIL_PUBLIC_URL=" + name + "n", true},
		{"HOLDMAIL_PUBLIC_URL=" + name + "n HOLDMAIL_DATA=$DISK/mail", true}, // The error names only the folder.
		{"HOLDMAIL_ONION_NAME=" + name + " HOLDMAIL_PUBLIC_URL=https://relay.example HOLDMAIL_DATA=$DISK/mail", true},
		{"HOLDMAIL_PUBLIC_URL=https://onion-soup.example HOLDMAIL_LOG_LEVEL=loud", false},
		{"HOLDMAIL_DATA=$DISK/onion-soup", false},
	} {
		path := filepath.Join(t.TempDir(), "holdmail.env")
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(tt.settings, " ", "\n")+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		file, err := envfile.Read(path)
		if err != nil {
			t.Fatal(err)
		}
		loaded, err := config.Sources{File: file, Environ: []string{"HOME=" + t.TempDir()}}.Load()
		if !errors.Is(err, config.ErrInvalid) {
			t.Fatalf("%s: Load = %v, want invalid settings", tt.settings, err)
		}
		o := failedStart{config: loaded.Config}.options()
		if o.Way.OnlyTor != tt.hides || tt.hides && o.Name != "holdmail relay" {
			t.Errorf("%s: %q posts with OnlyTor = %t, want %t", tt.settings, o.Name, o.Way.OnlyTor, tt.hides)
		}
	}
}

func TestAFailedStartEndsNoOtherProblem(t *testing.T) {
	r := newWatchedRelay(t)
	r.clock.SetSynced(false)
	r.start()
	r.wantPost(1, "Problem: the clock")
	r.stop()
	if posts := r.failStart(inUse(1), nil); len(posts) != 1 || strings.Contains(posts[0], "clock") {
		t.Errorf("the posts are %q, want one without the clock", posts)
	}
}

func TestAProcessThatCannotRecordItsPostKeepsTrying(t *testing.T) {
	r := newWatchedRelay(t)
	r.config.StateFolder = "" // the data folder is missing too
	tries := 0
	posts := r.failStart(inUse(1), func() error {
		if tries++; tries < 5 {
			return inUse(1)
		}
		return nil
	})
	if len(posts) != 1 || tries != 5 {
		t.Errorf("the posts are %q after %d tries, want one after 5", posts, tries)
	}
}

func TestACauseIsNotPostedAgainWhenTheDataFolderReturns(t *testing.T) {
	r := newWatchedRelay(t)
	r.config.StateFolder = filepath.Join(r.folder, "state")
	posts := r.failStart(inUse(1), nil)
	r.must(os.Mkdir(r.config.DataFolder, 0o700))
	if posts = append(posts, r.failStart(inUse(1), nil)...); len(posts) != 1 {
		t.Errorf("the posts are %q, want one", posts)
	}
}

// The relay of each release has posted its unknown address, a failed whole backup and, before release 7, its clock. An
// expired message and a failed backup of the database were dismissed. See write_used in write.sh beside the fixtures.
func TestReleasedAlertsAreOnlyRemindedOf(t *testing.T) {
	archives, err := filepath.Glob("../../../command/testdata/released/*/used.tar.gz")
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
			recorded, err := os.ReadFile(filepath.Join(filepath.Dir(archive), "used.json"))
			var posted struct{ Alerts []string }
			if err := errors.Join(err, json.Unmarshal(recorded, &posted)); err != nil || len(posted.Alerts) < 2 {
				t.Fatalf("the release has posted %q, %v; want two or more problems", posted.Alerts, err)
			}
			if strings.Count(got, "Reminder: ") != len(posted.Alerts) || strings.Contains(got, "Problem: ") || strings.Contains(got, "Resolved") {
				t.Errorf("after a week, the relay has posted:\n%s\nwant a reminder of each of %q", got, posted.Alerts)
			}
		})
	}
}

func TestReleasedAlertOfAFailedStartIsResolved(t *testing.T) {
	folder := "../../../command/testdata/released/3b302049"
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
