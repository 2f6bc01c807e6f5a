//go:build linux

package command

import (
	"archive/tar"
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/hooks/keyfile"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func TestReleasedContactsOpen(t *testing.T) {
	forReleasesWith(t, "config.tar.gz", func(t *testing.T, h releasedHome) {
		list, err := contacts.Read(h.config("contacts"))
		if err != nil || len(list) != 2 {
			t.Fatalf("contacts = %v, %v; want two", list, err)
		}
		bob := h.recorded(t, "home.json", "read")[0].(map[string]any)["from"]
		if c := list[0]; c.Name != "bob" || string(c.DID) != bob || c.Private {
			t.Errorf("first contact = %+v; want bob, with %s", c, bob)
		}
		if c := list[1]; c.Name != "Aunt May" || !c.Private {
			t.Errorf("second contact = %+v; want Aunt May, private", c)
		}
	})
}

// The folder has messages that are proved, anonymous, unreadable, deleted and new, an attachment, and the keys of a
// sender who cannot be looked up now.
func TestReleasedMailFolderOpens(t *testing.T) {
	forReleasesWith(t, "config.tar.gz", func(t *testing.T, h releasedHome) {
		h.wantRecorded(t, "home.json", "read", h.run(t, "read", "--all", "--offline", "--json"))
		wantFile(t, h.config("identity.mail/files/1/menu.txt"), "Soup of the day\n")
	})
}

// The messages from bob are an earlier one and a new one. A read of the release has left the numbers.
func TestReleasedMailFolderHasAConversation(t *testing.T) {
	forReleasesWith(t, "config.tar.gz", func(t *testing.T, h releasedHome) {
		var got []string
		for _, value := range jsonValues(t, h.run(t, "read", "bob", "--offline", "--json")) {
			l := value.(map[string]any)
			got = append(got, fmt.Sprint(l["number"], " ", l["direction"], " ", l["text"]))
		}
		if want := "1 received Lunch at noon?, 6 received Not shown yet"; strings.Join(got, ", ") != want {
			t.Errorf("read bob prints %q; want %q", got, want)
		}
		wantFile(t, h.config("identity.mail/files/1/menu.txt"), "Soup of the day\n")
	})
}

func TestReleasedUnsentEnvelopeIsSentUnchanged(t *testing.T) {
	forReleasesWith(t, "config.tar.gz", func(t *testing.T, h releasedHome) {
		unsent, err := filepath.Glob(h.config("identity.mail/*/" + strings.Repeat("[0-9a-f]", 64)))
		if err != nil || len(unsent) != 1 {
			t.Fatalf("unsent = %v, %v; want one file", unsent, err)
		}
		want := releasedFile(t, "", unsent[0])
		if filepath.Base(filepath.Dir(unsent[0])) == "outbox" { // release 3 has the folder unsent
			_, want, _ = bytes.Cut(want, []byte("\n"))
		}
		must(t, os.Chtimes(unsent[0], time.Now(), time.Now())) // it expires by this time
		friend := startOnionRelay(t)
		h.run(t, "send", "Aunt May", "Not sent yet", "--socks", friend.proxy)
		if got := friend.next(t); !bytes.Equal(got.body, want) {
			t.Errorf("send has posted %s; want %s", got.body, want)
		}
	})
}

// The journal has a delivery in each state.
func TestReleasedJournalIsListed(t *testing.T) {
	forReleasesWith(t, "home.json", func(t *testing.T, h releasedHome) {
		h.write(t, ".local/state/holdmail/pull-ledger.db", releasedFile(t, h.release, "pull-ledger.db.gz"))
		h.wantRecorded(t, "home.json", "log", h.run(t, "hook", "log", "--json"))
	})
}

func TestReleasedFiltersAndTheirStatesOpen(t *testing.T) {
	forReleasesWith(t, "filters.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "filters.tar.gz")
		h.wantRecorded(t, "filters.json", "log", h.run(t, "hook", "log", "--json"))
		if _, shown, err := h.try(t, "hook", "show", "3"); err != nil || !bytes.Contains(shown, []byte("no space")) {
			t.Errorf("hook show: %v\n%s\nwant the standard error of the script", err, shown)
		}
		wantSameHooks(t, releasedFile(t, "", h.config("hooks")))
	})
}

func TestReleasedPairingStaysWithItsComputer(t *testing.T) {
	forReleasesWith(t, "home.json", func(t *testing.T, h releasedHome) {
		bound, err := keyfile.Check(h.config("relay.json"), keyfile.Computer{ID: "other"})
		if !bound || !errors.Is(err, keyfile.ErrOtherComputer) || !strings.Contains(err.Error(), "ann-pi") {
			t.Errorf("Check = %v, %v; want that it belongs to ann-pi", bound, err)
		}
	})
}

func TestReleasedHookSecretsVerify(t *testing.T) {
	forReleasesWith(t, "config.tar.gz", func(t *testing.T, h releasedHome) {
		relay := h.serve(t, "ARCHON_DIDCOMM_DB=memory")
		pull := []string{"pull", "--relay", relay, "--exec", "/bin/cat", "--once", "--any-computer"}
		h.run(t, pull...)
		for _, secret := range []string{"whsec_new", "whsec_old", "whsec_other"} {
			now, mac := time.Now().Unix(), hmac.New(sha256.New, []byte(secret))
			fmt.Fprintf(mac, "%d.%s", now, secret)
			signature := fmt.Sprintf("t=%d,v1=%x", now, mac.Sum(nil))
			request(t, "POST", relay+h.firstHook(t), secret, http.Header{"Stripe-Signature": {signature}})
		}
		h.run(t, pull...)
		wantValues(t, "log", h.run(t, "hook", "log", "--json"), jsonValues(t, []byte(`
			{"targets":[{"state":"accepted"}]} {"targets":[{"state":"accepted"}]} {"targets":[{"state":"aside"}]}`)))
	})
}

// releasedHome is a new home folder with the files of a release.
type releasedHome struct {
	release string // folder of the fixtures
	path    string
	env     []string // further variables for the commands
}

// forReleasesWith runs a test for each release that has a file.
func forReleasesWith(t *testing.T, name string, test func(*testing.T, releasedHome)) {
	t.Helper()
	files, err := filepath.Glob("testdata/released/*/" + name)
	if err != nil || len(files) == 0 {
		t.Fatalf("releases with %s = %v, %v; want some", name, files, err)
	}
	for _, file := range files {
		release := filepath.Dir(file)
		t.Run(filepath.Base(release), func(t *testing.T) { test(t, newReleasedHome(t, release)) })
	}
}

func newReleasedHome(t testing.TB, release string) releasedHome {
	t.Helper()
	path, err := os.MkdirTemp("", "home") // t.TempDir is too long for a socket
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(path) })
	h := releasedHome{release: release, path: path}
	h.write(t, "relay.env", nil)
	for _, name := range []string{"identity.json", "relay.json", "hooks"} {
		h.write(t, ".config/holdmail/"+name, releasedFile(t, release, name))
	}
	if _, err := os.Stat(filepath.Join(release, "config.tar.gz")); err == nil {
		for name, f := range untar(t, releasedFile(t, release, "config.tar.gz")) {
			must(t, os.Chtimes(h.write(t, ".config/holdmail/"+name, f.contents), f.modified, f.modified))
		}
	}
	return h
}

// unpack replaces the files of the home folder with those in an archive of the release. Their times move, so that the
// newest has the present time, and none has expired. Each pair of texts is a replacement in the files that are not databases.
func (h releasedHome) unpack(t testing.TB, archive string, oldNew ...string) {
	t.Helper()
	must(t, os.RemoveAll(h.config("identity.mail")))
	files := untar(t, releasedFile(t, h.release, archive))
	newest := slices.MaxFunc(slices.Collect(maps.Values(files)), func(a, b archivedFile) int { return a.modified.Compare(b.modified) })
	age := time.Since(newest.modified)
	for name, f := range files {
		if filepath.Ext(name) != ".db" {
			f.contents = []byte(strings.NewReplacer(oldNew...).Replace(string(f.contents)))
		}
		must(t, os.Chtimes(h.write(t, name, f.contents), time.Time{}, f.modified.Add(age)))
	}
}

// retimed returns the replacements for unpack that give a JSON member another time, in all files of an archive.
func (h releasedHome) retimed(t testing.TB, archive, member string, to time.Time) (oldNew []string) {
	t.Helper()
	for _, written := range regexp.MustCompile(`"`+member+`":"[^"]+"`).FindAll(releasedFile(t, h.release, archive), -1) {
		oldNew = append(oldNew, string(written), `"`+member+`":"`+to.Format(time.RFC3339)+`"`)
	}
	return oldNew
}

func (h releasedHome) config(name string) string {
	return filepath.Join(h.path, ".config/holdmail", name)
}

// write writes a file that only its owner can read, and returns its path.
func (h releasedHome) write(t testing.TB, name string, contents []byte) string {
	t.Helper()
	path := filepath.Join(h.path, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, contents, 0o600))
	return path
}

// firstHook returns the path of the first hook at a relay.
func (h releasedHome) firstHook(t testing.TB) string {
	t.Helper()
	return "/hooks/" + strings.Fields(string(releasedFile(t, h.release, "hooks")))[1]
}

// run returns what a command prints. The variables keep it away from the relay of this machine.
func (h releasedHome) run(t testing.TB, args ...string) []byte {
	t.Helper()
	stdout, stderr, err := h.try(t, args...)
	if err != nil {
		t.Fatalf("holdmail %q: %v\n%s%s", args, err, stdout, stderr)
	}
	return stdout
}

// try is like run, for a command that may fail or warn.
func (h releasedHome) try(t testing.TB, args ...string) (stdout, stderr []byte, err error) {
	var warnings bytes.Buffer
	c := h.command(t, args...)
	c.Stderr = &warnings
	stdout, err = c.Output()
	return stdout, warnings.Bytes(), err
}

func (h releasedHome) command(t testing.TB, args ...string) *exec.Cmd {
	c := exec.CommandContext(t.Context(), "holdmail", args...)
	c.Dir = h.path
	c.Env = append([]string{
		"HOME=" + h.path, "HOLDMAIL_DATA=" + h.path + "/data", "HOLDMAIL_ENV_FILE=" + h.path + "/relay.env",
		"ARCHON_DIDCOMM_PORT=" + porttest.ClosedPort(t), "TZ=UTC", "GORACE=atexit_sleep_ms=0",
	}, h.env...)
	return c
}

// recorded returns the JSON values that the release has printed for a command.
func (h releasedHome) recorded(t testing.TB, file, command string) []any {
	t.Helper()
	var all map[string][]any
	must(t, json.Unmarshal(bytes.ReplaceAll(releasedFile(t, h.release, file), []byte("/home/ann/.config"), []byte(h.path+"/.config")), &all))
	if len(all[command]) == 0 {
		t.Fatalf("%s has nothing for %s", file, command)
	}
	return all[command]
}

// recordedLines returns the lines of text that the release has printed for a command.
func (h releasedHome) recordedLines(t testing.TB, file, command string) (lines []string) {
	t.Helper()
	for _, line := range h.recorded(t, file, command) {
		lines = append(lines, line.(string))
	}
	return lines
}

func (h releasedHome) wantRecorded(t testing.TB, file, command string, printed []byte) {
	t.Helper()
	wantValues(t, command, printed, h.recorded(t, file, command))
}

func wantValues(t testing.TB, what string, printed []byte, want []any) {
	t.Helper()
	if !includes(jsonValues(t, printed), want) {
		text, _ := json.Marshal(want) // it came from JSON
		t.Errorf("%s:\n%s\nwant:\n%s", what, printed, text)
	}
}

func jsonValues(t testing.TB, text []byte) (all []any) {
	t.Helper()
	for d := json.NewDecoder(bytes.NewReader(text)); d.More(); {
		var v any
		must(t, d.Decode(&v))
		all = append(all, v)
	}
	return all
}

// includes reports whether two JSON values are equal. A later release may add members, and reword an error.
func includes(got, want any) bool {
	switch want := want.(type) {
	case []any:
		list, ok := got.([]any)
		return ok && slices.EqualFunc(list, want, includes)
	case map[string]any:
		members, ok := got.(map[string]any)
		for name, value := range want {
			ok = ok && (includes(members[name], value) || name == "error" && members[name] != nil)
		}
		return ok
	}
	return got == want
}

type archivedFile struct {
	contents []byte
	modified time.Time
}

// untar returns the regular files of an archive by their names.
func untar(t testing.TB, archive []byte) map[string]archivedFile {
	t.Helper()
	files, r := map[string]archivedFile{}, tar.NewReader(bytes.NewReader(archive))
	for {
		header, err := r.Next()
		if err == io.EOF {
			return files
		}
		must(t, err)
		contents, err := io.ReadAll(r)
		must(t, err)
		if header.Typeflag == tar.TypeReg {
			files[header.Name] = archivedFile{contents, header.ModTime}
		}
	}
}

func wantFile(t testing.TB, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s = %q, %v; want %q", path, got, err, want)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
