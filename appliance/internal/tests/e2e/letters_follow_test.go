package e2e

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// follower is a read --follow that runs.
type follower struct {
	*exec.Cmd
	printed *output
}

func (p *penPal) follows(t testing.TB) follower {
	t.Helper()
	f := follower{p.command("read", "--follow"), &output{}}
	f.Stdout, f.Stderr = f.printed, f.printed
	if err := f.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Process.Kill(); f.Wait() })
	return f
}

func (f follower) prints(t testing.TB, text string) {
	t.Helper()
	eventually(t, 3*time.Minute, func() (bool, string) { return strings.Contains(f.printed.String(), text), f.printed.String() })
}

func TestFollowTakesUpANewListAndEndsWithItsIdentity(t *testing.T) {
	t.Parallel()
	first, second := startRelay(t), startRelay(t)
	bob := newPenPal(t).at(t, first.URL)
	f := bob.follows(t)
	bob.must(t, "send", string(bob.DID), "one")
	f.prints(t, "| one")
	bob.must(t, "identity", "relays", first.URL, second.URL)
	f.prints(t, "the list of relays has changed")
	bob.gets(t, second, didcrypt.Basic("", bob.DID, "two", time.Now()), didcrypt.Secret{})
	f.prints(t, "| two")

	bob.must(t, "identity", "new", "--relay", second.URL, "--replace")
	bob.gets(t, second, didcrypt.Basic("", bob.DID, "three", time.Now()), didcrypt.Secret{})
	f.prints(t, "was replaced")
	if f.Wait(); f.ProcessState.ExitCode() != 75 {
		t.Errorf("read --follow exits with %d, want 75:\n%s", f.ProcessState.ExitCode(), f.printed)
	}
	if _, err := os.Stat(bob.path("identity.mail")); err == nil {
		t.Error("the new identity has a mail folder")
	}
	bob.follows(t).prints(t, "holdmail read --identity "+bob.path("identity-old-1.json"))
	bob.reads(t, "three", "--identity", bob.path("identity-old-1.json"))
}

func TestReadReportsARelayThatKeepsNoMailForMe(t *testing.T) {
	t.Parallel()
	const warning = "keeps mail only for a list of owners, and refuses yours"
	for _, name := range []string{"without a name", "called by its name", "called by another name"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRelay(t)
			ann, bob := newPenPal(t).at(t, r.URL), newPenPal(t).at(t, r.URL)
			owners := filepath.Join(t.TempDir(), "owners")
			if err := os.WriteFile(owners, []byte(ann.DID+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			public := map[string]string{"called by its name": r.URL, "called by another name": "https://relay.example"}
			r.Env = append(r.Env, "HOLDMAIL_MAILBOXES="+owners, "HOLDMAIL_PUBLIC_URL="+public[name])
			r.start(t)
			for who, want := range map[*penPal]int{ann: 0, bob: 1} {
				if _, said, code := outcomeOf(t, who.command("read")); code != 0 || strings.Count(said, warning) != want {
					t.Errorf("read exits with %d and says %q, want 0 and %d warnings", code, said, want)
				}
			}
			bob.follows(t).prints(t, "mailbox allow "+string(bob.DID))
		})
	}
}

func TestReadSaysWhenItCannotAskAboutAnOldAddress(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	passOn := proxytest.To(r.URL)
	var unanswered atomic.Value // the DID that gets no challenge
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if unanswered.Load() == req.URL.Query().Get("did") {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		passOn.ServeHTTP(w, req)
	}))
	defer proxy.Close()
	bob := newPenPal(t).at(t, proxy.URL)
	bob.gets(t, r, didcrypt.Basic("", bob.DID, "late", time.Now()), didcrypt.Secret{})
	unanswered.Store(string(bob.DID))
	bob.must(t, "identity", "new", "--relay", proxy.URL, "--replace")
	bob.says(t, 0, []string{"read"}, "may have mail for an old address of yours")
}

func TestReadNamesARelayThatMustNotGetTheProofOfAnOldAddress(t *testing.T) {
	t.Parallel()
	first, nameless := startRelay(t), startRelay(t)
	tor, _ := startSOCKS(t, strings.TrimPrefix(nameless.URL, "http://"))
	bob := newPenPal(t, "ARCHON_DIDCOMM_TOR_PROXY="+tor).at(t, first.URL)
	bob.gets(t, nameless, didcrypt.Basic("", bob.DID, "forwarded", time.Now()), didcrypt.Secret{})
	bob.must(t, "identity", "relays", first.URL, "http://"+unservedOnionName+"/didcomm")
	bob.must(t, "identity", "new", "--relay", unservedOnionName, "--replace")
	said := bob.says(t, 0, []string{"read"}, "is not asked about mail for an old address")
	_, flags, _ := strings.Cut(said, "run from time to time: holdmail read ")
	flags, _, _ = strings.Cut(flags, "\n")
	bob.reads(t, "forwarded", strings.Fields(flags)...)
}
