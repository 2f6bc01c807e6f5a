package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// wantAtRelay checks how many messages the person's mailbox has, or with --archive the archive.
func (p *penPal) wantAtRelay(t *testing.T, want int, flags ...string) {
	t.Helper()
	if got := strings.Count(p.must(t, append([]string{"fetch", "--keep"}, flags...)...), "\n"); got != want {
		t.Fatalf("the relay has %d messages %v, want %d", got, flags, want)
	}
}

// getsBacklog deposits n messages of about size bytes, and returns their texts as reads wants them.
func (p *penPal) getsBacklog(t *testing.T, r *relay, prefix string, n, size int) string {
	t.Helper()
	var texts []string
	for i := range n {
		texts = append(texts, fmt.Sprint(prefix, i))
		m := didcrypt.Basic("", p.DID, texts[i], time.Now())
		m.Thread = strings.Repeat("x", size)
		p.gets(t, r, m, didcrypt.Secret{})
	}
	return strings.Join(texts, ",")
}

// walletUser returns a person with the identity of an Archon wallet, which the Gatekeeper knows.
func walletUser(t *testing.T, g *gatekeeper, r *relay, id did.ID, account string) *penPal {
	t.Helper()
	p := newPenPal(t, "ARCHON_GATEKEEPER_URL="+g.URL)
	p.DID = id
	imports := p.command("identity", "import", string(id), "--account", account)
	imports.Stdin = strings.NewReader(strings.Repeat("abandon ", 11) + "about")
	mustRun(t, imports)
	p.must(t, "identity", "relays", r.URL)
	var file struct{ PrivateKeyJwk did.JWK }
	saved, _ := os.ReadFile(p.path("identity.json"))
	if err := json.Unmarshal(saved, &file); err != nil {
		t.Fatal(err)
	}
	signing, _ := json.Marshal(file.PrivateKeyJwk)
	for _, name := range []string{string(id), url.QueryEscape(string(id))} {
		g.publish(name, documentOf(id, signing, p.secret(t), r.URL+"/didcomm"))
	}
	return p
}

func TestReadLeavesAWalletItsMail(t *testing.T) {
	t.Parallel()
	g := startGatekeeper(t)
	r := startRelay(t, "HOLDMAIL_NODE_URL="+g.URL, "ARCHON_GATEKEEPER_URL="+g.URL)
	ann, bob := walletUser(t, g, r, "did:cid:ann", "0"), walletUser(t, g, r, "did:cid:bob", "1")
	key := bob.secret(t)
	party := did.Party{ID: bob.DID, Agreement: []did.AgreementKey{{ID: key.KeyID, Curve: did.X25519, Key: key.Key.PublicKey()}}}
	relay, _ := client.New(r.URL)
	deposit := func(kind, text string, from did.ID, secret didcrypt.Secret) {
		t.Helper()
		m := didcrypt.Basic(from, bob.DID, text, time.Now())
		m.Type, m.Thread = kind, strings.Repeat("x", 3000)
		envelope, err := didcrypt.Authcrypt(m, secret, party)
		if err == nil {
			_, err = relay.Deposit(t.Context(), envelope)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	const token = "https://example.org/cash/1.0/token"
	deposit(token, "a coin", ann.DID, ann.secret(t))
	deposit(didcrypt.BasicType, "hello", ann.DID, ann.secret(t))
	deposit(didcrypt.BasicType, "wrong key", ann.DID, didcrypt.Secret{KeyID: ann.secret(t).KeyID, Key: key.Key})
	deposit(didcrypt.BasicType, "unknown key", "did:cid:late", didcrypt.Secret{KeyID: "did:cid:late#key-agreement-1", Key: key.Key})
	deposit(token, "another coin", ann.DID, ann.secret(t))
	deposit(didcrypt.BasicType, "bye", ann.DID, ann.secret(t))

	bob.reads(t, "a coin,hello,?,?,another coin,bye", "--max-answer", "8000")
	bob.wantAtRelay(t, 4)
	deposit(didcrypt.BasicType, "behind them", ann.DID, ann.secret(t))
	bob.reads(t, "behind them", "--max-answer", "8000")
	bob.wantAtRelay(t, 4)

	walletUser(t, g, r, "did:cid:late", "1")
	bob.reads(t, "unknown key", "--look-up", "4")
	bob.reads(t, "")
	bob.wantAtRelay(t, 3)

	deposit(token, "a third coin", ann.DID, ann.secret(t))
	bob.says(t, 0, []string{"read"}, "new messages that stay at the relay for your wallet: 1")
}

func TestOneReadGetsMoreThanOneAnswer(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	bob := newPenPal(t).at(t, r.URL)
	bob.reads(t, bob.getsBacklog(t, r, "kept", 7, 3000), "--keep", "--max-answer", "12000")
	bob.reads(t, bob.getsBacklog(t, r, "behind", 2, 3000), "--keep", "--max-answer", "12000")
	bob.wantAtRelay(t, 9)
	bob.reads(t, bob.getsBacklog(t, r, "last", 5, 3000), "--max-answer", "12000")
	bob.wantAtRelay(t, 0)
	bob.getsBacklog(t, r, "large", 1, 12000)
	bob.fails(t, 1, "raise --max-answer", "read", "--max-answer", "12000")
}

func TestASecondComputerReadsTheArchive(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	laptop, desktop := newPenPal(t).at(t, r.URL), newPenPal(t)
	copied, err := os.ReadFile(laptop.path("identity.json"))
	if err != nil || os.MkdirAll(desktop.path(""), 0o700) != nil || os.WriteFile(desktop.path("identity.json"), copied, 0o600) != nil {
		t.Fatal("the identity is not copied", err)
	}
	if _, stderr, code := outcomeOf(t, desktop.command("read", "--archive")); code != 0 || !strings.Contains(stderr, "holdmail policy archive") {
		t.Errorf("without an archive, read exits with %d and says %q", code, stderr)
	}
	laptop.must(t, "policy", "archive")
	texts := laptop.getsBacklog(t, r, "mail", 4, 3000)
	desktop.reads(t, texts, "--archive", "--max-answer", "12000")
	desktop.reads(t, "", "--archive")
	laptop.reads(t, texts)
	laptop.reads(t, "", "--archive")
	laptop.wantAtRelay(t, 4, "--archive")
	laptop.fails(t, 1, "leave out --offline", "read", "--archive", "--offline")
}

func TestFollowWaitsBehindKeptMail(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	bob, printed := newPenPal(t).at(t, r.URL), &output{}
	var mu sync.Mutex // guards afters
	var afters []string
	proxy := proxytest.To(r.URL)
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {} // read ends in the middle of a call
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		req.Body = io.NopCloser(strings.NewReader(string(body)))
		var call struct {
			After string
			Wait  int
		}
		if json.Unmarshal(body, &call) == nil && call.Wait > 0 {
			mu.Lock()
			afters = append(afters, call.After)
			mu.Unlock()
		}
		proxy.ServeHTTP(w, req)
	}))
	defer front.Close()
	bob.getsBacklog(t, r, "first", 1, 0)
	follow := bob.command("read", "--follow", "--keep", "--relay", front.URL)
	follow.Stdout, follow.Stderr = printed, printed
	if err := follow.Start(); err != nil {
		t.Fatal(err)
	}
	defer follow.Process.Kill()
	waitsAfter := func(text string, kept int) {
		t.Helper()
		eventually(t, time.Minute, func() (bool, string) {
			mu.Lock()
			defer mu.Unlock()
			right := !slices.Contains(afters, "") && len(slices.Compact(slices.Clone(afters))) == kept
			return right && strings.Count(printed.String(), text) == 1, fmt.Sprintf("waits after %q, and has printed %s", afters, printed)
		})
	}
	waitsAfter("| first0", 1)
	bob.getsBacklog(t, r, "second", 1, 0)
	waitsAfter("| second0", 2)
	follow.Process.Signal(syscall.SIGINT)
	if err := follow.Wait(); err != nil || strings.Count(printed.String(), "Message ") != 2 {
		t.Errorf("after Ctrl-C: %v\n%s", err, printed)
	}
	bob.wantAtRelay(t, 2)
}
