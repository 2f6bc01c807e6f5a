package pullcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// pairedHome returns the flags and the key of a paired computer with one hook.
func pairedHome(t testing.TB) (home.Flags, seal.Key) {
	t.Helper()
	folder := t.TempDir()
	k, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	f := home.Flags{Key: filepath.Join(folder, "relay.json"), Hooks: filepath.Join(folder, "hooks"), State: folder}
	b, err := json.Marshal(k)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.WriteFile(f.Key, b, 0o600), os.WriteFile(f.Hooks, []byte("app secret-id\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	return f, k
}

func TestPullOnceHandsOverADelivery(t *testing.T) {
	f, k := pairedHome(t)
	received := time.Now().Truncate(time.Millisecond)
	plaintext := webhook.Request{Method: "POST", URL: "https://relay.example/hooks/secret-id", Body: []byte("hi")}.AppendJSON(nil)
	sealed, err := k.Setup().Seal("d1", received, plaintext)
	if err != nil {
		t.Fatal(err)
	}
	waiting, acked := 1, ""
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/relay/v1/status":
			fmt.Fprintf(w, `{"keyId":%q}`, k.Setup().KeyID())
		case "/relay/v1/next":
			items := []map[string]any{{"id": "d1", "receivedAt": received.UnixMilli(), "sealed": sealed,
				"hook": "2d4e223a1833d38ff89ba7abbfbd41df79b1680333e31d4e04618bcfa10059dd"}} // printf secret-id | sha256sum
			json.NewEncoder(w).Encode(map[string]any{"deliveries": items[:waiting]})
			waiting = 0
		case "/relay/v1/ack":
			var body struct{ IDs []string }
			json.NewDecoder(r.Body).Decode(&body)
			acked += strings.Join(body.IDs, " ")
		}
	}))
	defer relay.Close()
	got := ""
	program := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		got += r.URL.Path + " " + strconv.FormatInt(r.ContentLength, 10) + " " + r.Header.Get("Holdmail-Delivery-Id")
	}))
	defer program.Close()

	f.Relay, f.State = relay.URL, filepath.Join(f.State, "new", "state")
	c := Pull{Flags: f, To: program.URL + "/in/{hook}", LogMax: 1 << 20, LogDays: logAge{days: 7}, LedgerMax: 1 << 20, Once: true}
	if err := os.WriteFile(f.Hooks, []byte("app secret-id\nshop other-id to=http://shop..lan\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	said := stderrOf(t, func() { err = c.Run(t.Context()) })
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(said, "the hook shop: the URL of to= is mistyped") {
		t.Errorf("pull says %q, want a warning of the typo", said)
	}
	if got != "/in/app 2 d1" || acked != "d1" {
		t.Errorf("the program got %q, and %q is acknowledged; want /in/app 2 d1, and d1", got, acked)
	}
	if s, err := home.ReadStatus(filepath.Join(f.State, settings.StatusName)); err != nil || s == nil || s.Trouble != "" {
		t.Errorf("status %+v, %v; want no trouble", s, err)
	}
}

// stderrOf returns what run writes to standard error.
func stderrOf(t *testing.T, run func()) string {
	t.Helper()
	f, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	defer func(before *os.File) { os.Stderr = before }(os.Stderr)
	os.Stderr = f
	run()
	text, err := os.ReadFile(f.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestWithoutAUsualTargetPullNamesTheHooks(t *testing.T) {
	if got, want := new(targets).String(), "the targets of the hooks"; got != want {
		t.Errorf("the target is %q, want %q", got, want)
	}
}

func TestTheStatusLineHasWordsForWithheldEvents(t *testing.T) {
	for _, state := range []journal.State{journal.Skipped, journal.Superseded, journal.Dropped} {
		r := &statusReport{reported: time.Now().Add(time.Hour)}
		r.tried(journal.Entry{Hook: "site", Targets: []journal.Target{{State: state}}})
		r.later.Stop()
		if got := summarize(r.latest.Status, r.last); !strings.HasSuffix(got, ", "+string(state)) {
			t.Errorf("the status is %q, want %s at its end", got, state)
		}
	}
}

func TestDoctorLearnsWhilePullCannotReadTheHooks(t *testing.T) {
	f, k := pairedHome(t)
	j, err := Pull{LogMax: 1 << 20, LedgerMax: 1 << 20}.openJournal(home.Computer{Key: k, State: f.State})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	r := &statusReport{path: filepath.Join(f.State, settings.StatusName), journal: j, log: slog.New(slog.DiscardHandler)}
	r.latest.Updated = time.Now()
	for _, cause := range []error{os.ErrPermission, nil} {
		r.readHooks(cause)
		if s, err := home.ReadStatus(r.path); err != nil || s == nil || (s.HooksError != "") != (cause != nil) || strings.Contains(r.summary, "hooks cannot") != (cause != nil) {
			t.Errorf("after %v, the status is %+v, %v, and its line %q", cause, s, err, r.summary)
		}
	}
}

func TestTheStatusIsReplacedAfterAReaderHasLeft(t *testing.T) {
	r := &statusReport{path: filepath.Join(t.TempDir(), settings.StatusName)}
	if err := r.write(); err != nil {
		t.Fatal(err)
	}
	reader, err := os.Open(r.path)
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(100*time.Millisecond, func() { reader.Close() })
	defer reader.Close()
	r.latest.Trouble = "new"
	if err := r.write(); err != nil {
		t.Fatal(err)
	}
	if s, err := home.ReadStatus(r.path); err != nil || s.Trouble != "new" {
		t.Errorf("status %+v, %v; want the new one", s, err)
	}
}

// A command such as hook log opens the journal of a stopped pull, and has no socket.
func TestPullWaitsAWhileForACommandThatHasTheJournal(t *testing.T) {
	for held, want := range map[time.Duration]error{10 * time.Second: nil, time.Hour: journal.ErrInUse} {
		f, k := pairedHome(t)
		synctest.Test(t, func(t *testing.T) {
			c, computer := Pull{Flags: f}, home.Computer{Key: k, State: f.State}
			other, err := c.openJournal(computer)
			if err != nil {
				t.Fatal(err)
			}
			closed := make(chan error)
			time.AfterFunc(held, func() { closed <- other.Close() })
			j, err := c.awaitJournal(t.Context(), computer, slog.New(slog.DiscardHandler))
			if err == nil {
				err = j.Close()
			}
			if err = errors.Join(err, <-closed); !errors.Is(err, want) {
				t.Errorf("with a command that takes %v: got %v, want %v", held, err, want)
			}
		})
	}
}

// startPull runs a pull, and returns once it has called its relay. stop waits for its end.
func startPull(t *testing.T, f home.Flags) (c Pull, stop func()) {
	t.Helper()
	asked := make(chan struct{})
	relay := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		select {
		case asked <- struct{}{}:
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(relay.Close)
	f.Relay = relay.URL
	c = Pull{Flags: f, To: relay.URL, LogMax: 1 << 20, LogDays: logAge{days: 7}, LedgerMax: 1 << 20}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- c.Run(ctx) }()
	select {
	case <-asked:
	case err := <-ended:
		t.Fatal(err)
	}
	return c, func() {
		cancel()
		<-ended
	}
}

func TestASecondPullDoesNotWaitForOneWithoutASocket(t *testing.T) {
	f, k := pairedHome(t)
	f.State = filepath.Join(f.State, strings.Repeat("long", 30))
	c, stop := startPull(t, f)
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		_, err := c.awaitJournal(t.Context(), home.Computer{Key: k, State: f.State}, slog.New(slog.DiscardHandler))
		if waited := time.Since(began); !errors.Is(err, journal.ErrInUse) || waited > 2*time.Second {
			t.Errorf("got %v after %v, want %v at once", err, waited, journal.ErrInUse)
		}
	})
	stop()
	if isRunning(f.State) {
		t.Error("pull counts as running after its end, so the next one would not wait for a command")
	}
}

func TestOnlyTheDefaultsTreatURLsAndOwedFailuresApart(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	for flags, want := range map[string]string{
		"":                          "1h0m0s 72h0m0s 168h0m0s true",
		"--try-for 1h --log-days 7": "1h0m0s 0s 168h0m0s false",
		"--try-for 0":               "0s 0s 168h0m0s true",
		"--try-for 3d":              "72h0m0s 0s 168h0m0s true",
	} {
		var c Pull
		err := cli.Parse(&c, strings.Fields("--relay https://relay.example "+flags)...)
		all, urls := c.TryFor.limits()
		age, keepOwed := c.LogDays.limits()
		if got := fmt.Sprint(all, urls, age, keepOwed); err != nil || got != want {
			t.Errorf("%q: the limits are %s (%v), want %s", flags, got, err, want)
		}
	}
}

func TestALogAgeThatMayMeanMonthsIsRefusedAsAFlagAndMonthsAsASetting(t *testing.T) {
	const advice = "write 6min or 180d"
	for _, source := range []string{"flag", "file", "environment"} {
		t.Run(source, func(t *testing.T) {
			t.Setenv("XDG_CONFIG_HOME", t.TempDir())
			args := []string{"--relay", "https://relay.example", "--timeout", "6m", "--max-age", "6m"}
			switch source {
			case "flag":
				args = append(args, "--log-days", "6m")
			case "environment":
				t.Setenv(settings.LogDaysVariable, "6m")
			case "file":
				file, err := settings.Settings{}.SettingsFile()
				if err := cmp.Or(err, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(settings.LogDaysVariable+"=6m\n"), 0o600)); err != nil {
					t.Fatal(err)
				}
			}
			var c Pull
			var err error
			said := stderrOf(t, func() { err = cli.Parse(&c, args...) })
			if source == "flag" {
				if !strings.Contains(fmt.Sprint(err), advice) {
					t.Errorf("got %v, want an error with %q", err, advice)
				}
				return
			}
			if got := time.Duration(c.LogDays.days); err != nil || got != 180*24*time.Hour || !strings.Contains(said, advice) {
				t.Errorf("got %v, %v and the warning %q; want 180 days and %q", got, err, said, advice)
			}
			if time.Duration(c.Timeout) != 6*time.Minute || time.Duration(c.MaxAge) != 6*time.Minute {
				t.Errorf("--timeout and --max-age are %v and %v, want six minutes", c.Timeout, c.MaxAge)
			}
		})
	}
}
