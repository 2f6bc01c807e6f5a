package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// shakyNode is a Gatekeeper with outages, and a person who reads the mail of its senders.
type shakyNode struct {
	*gatekeeper
	relay *relay
	bob   *penPal
	key   didcrypt.Secret // of all senders
	fault atomic.Pointer[http.HandlerFunc]
	calls atomic.Int32
}

func startShakyNode(t *testing.T) *shakyNode {
	t.Helper()
	n := &shakyNode{gatekeeper: startGatekeeper(t)}
	n.relay = startRelay(t, "ARCHON_GATEKEEPER_URL="+n.URL)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.calls.Add(1)
		if fault := n.fault.Load(); fault != nil {
			(*fault)(w, r)
			return
		}
		n.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	n.bob = newPenPal(t, "ARCHON_GATEKEEPER_URL="+front.URL).at(t, n.relay.URL)
	n.key = newPenPal(t).at(t, n.relay.URL).secret(t)
	return n
}

func (n *shakyNode) fails(fault http.HandlerFunc) { n.fault.Store(&fault) }
func (n *shakyNode) recovers()                    { n.fault.Store(nil) }

func nodeAnswer(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

// stalls makes lookups wait until release is called, and then answers them.
func (n *shakyNode) stalls() (release func()) {
	released := make(chan struct{})
	n.fails(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-released:
			n.ServeHTTP(w, r)
		case <-r.Context().Done():
		}
	})
	return func() { close(released) }
}

// sender publishes a DID, and returns its key.
func (n *shakyNode) sender(id did.ID) didcrypt.Secret {
	key := didcrypt.Secret{KeyID: string(id) + "#x", Key: n.key.Key}
	n.publish(string(id), documentOf(id, json.RawMessage("{}"), key, n.relay.URL))
	return key
}

// writes deposits a letter from a did:cid, or an anonymous one if name is "".
func (n *shakyNode) writes(t *testing.T, name, text string) {
	t.Helper()
	if name == "" {
		n.bob.gets(t, n.relay, didcrypt.Basic("", n.bob.DID, text, time.Now()), didcrypt.Secret{})
		return
	}
	id := did.ID("did:cid:" + name)
	n.bob.gets(t, n.relay, didcrypt.Basic(id, n.bob.DID, text, time.Now()), n.sender(id))
}

// leavesUnopened has the person read a letter during an outage, which goes on.
func (n *shakyNode) leavesUnopened(t *testing.T, text string) {
	t.Helper()
	n.fails(nodeAnswer(http.StatusBadGateway, ""))
	n.writes(t, "cleo", text)
	n.bob.reads(t, "?")
}

// wantQuiet checks that a read neither asks the node, nor prints or says anything.
func (n *shakyNode) wantQuiet(t *testing.T) {
	t.Helper()
	before := n.calls.Load()
	if out, said, code := outcomeOf(t, n.bob.command("read", "--json")); out+said != "" || code != 0 || n.calls.Load() != before {
		t.Errorf("read exits with %d after %d lookups, and prints %q", code, n.calls.Load()-before, out+said)
	}
}

func TestALetterIsShownOnceAfterAnOutage(t *testing.T) {
	t.Parallel()
	n := startShakyNode(t)
	for name, fault := range map[string]http.HandlerFunc{
		"a 503":           nodeAnswer(503, `{"error":"starting"}`),
		"a 429":           nodeAnswer(429, ""),
		"a proxy's 403":   nodeAnswer(403, "<html>"),
		"a proxy's 404":   nodeAnswer(404, "<html>"),
		"a login page":    nodeAnswer(200, "<html>"),
		"an inner error":  nodeAnswer(200, `{"didResolutionMetadata":{"error":"internalError"}}`),
		"a broken answer": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			n.fails(fault)
			n.writes(t, "cleo", name)
			number := n.bob.reads(t, "?")[0].Number
			if out, said, _ := outcomeOf(t, n.bob.command("read", "--json")); out != "" || !strings.Contains(said, fmt.Sprintf("message %d waits", number)) {
				t.Errorf("during the outage, read prints %q and says %q", out, said)
			}
			n.recovers()
			n.bob.reads(t, "", "--offline")
			if l := n.bob.reads(t, name)[0]; l.Number != number || !l.New || !l.Proved {
				t.Errorf("the letter is %+v, want the number %d, new and proved", l, number)
			}
			n.wantQuiet(t)
		})
	}
}

func TestEachWayToReadEndsTheWaitOfALetter(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{{"--all"}, {"--last", "1"}, {"1"}} {
		n := startShakyNode(t)
		n.leavesUnopened(t, "hello")
		n.bob.reads(t, "?", flags...)
		n.recovers()
		if l := n.bob.reads(t, "hello", flags...)[0]; !l.New {
			t.Errorf("with %v, the letter is not new", flags)
		}
		n.wantQuiet(t)
	}
}

func TestALetterThatWasListedOfflineOpensLater(t *testing.T) {
	t.Parallel()
	n := startShakyNode(t)
	n.writes(t, "cleo", "hello")
	atTerminal(t, n.bob.command("fetch"))
	n.bob.reads(t, "?", "--offline")
	if n.calls.Load() != 0 {
		t.Error("--offline has asked the node")
	}
	n.bob.reads(t, "hello")
}

func TestOnlyOneOfSeveralReadsShowsALetter(t *testing.T) {
	t.Parallel()
	n := startShakyNode(t)
	n.leavesUnopened(t, "hello")
	n.recovers()
	var reading sync.WaitGroup
	printed := &output{}
	for range 4 {
		cmd := n.bob.command("read")
		cmd.Stdout = printed
		reading.Go(func() { cmd.Run() })
	}
	reading.Wait()
	wantPrinted(t, printed, "| hello")
}

func TestALetterIsNotTriedForEver(t *testing.T) {
	t.Parallel()
	unknown := nodeAnswer(200, `{"didDocument":{},"didResolutionMetadata":{"error":"notFound"}}`)
	givesUp := func(t *testing.T, n *shakyNode) {
		t.Helper()
		if out, said, _ := outcomeOf(t, n.bob.command("read", "--json")); out != "" || !strings.Contains(said, "message 1 is not tried again") {
			t.Errorf("read prints %q and says %q, want a warning", out, said)
		}
	}
	age := func(t *testing.T, n *shakyNode) {
		marks, _ := filepath.Glob(n.bob.path("identity.mail/unopened/*-????????????"))
		if len(marks) != 1 || os.Chtimes(marks[0], time.Time{}, time.Now().AddDate(0, 0, -31)) != nil {
			t.Fatalf("the marks are %q, want one", marks)
		}
	}
	for name, story := range map[string]func(*testing.T, *shakyNode){
		"its sender is unknown": func(t *testing.T, n *shakyNode) {
			n.fails(unknown)
			n.writes(t, "cleo", "hello")
			n.bob.reads(t, "?")
			n.bob.reads(t, "?", "--all", "--offline")
		},
		"its sender turns out to be unknown": func(t *testing.T, n *shakyNode) {
			n.leavesUnopened(t, "hello")
			n.fails(unknown)
			givesUp(t, n)
		},
		"it turns out to be forged": func(t *testing.T, n *shakyNode) {
			n.leavesUnopened(t, "hello")
			n.key = n.bob.secret(t)
			n.sender("did:cid:cleo")
			n.recovers()
			givesUp(t, n)
		},
		"the node stays down": func(t *testing.T, n *shakyNode) {
			n.leavesUnopened(t, "hello")
			age(t, n)
			givesUp(t, n)
		},
		"its last try works": func(t *testing.T, n *shakyNode) {
			n.leavesUnopened(t, "hello")
			age(t, n)
			n.recovers()
			n.bob.reads(t, "hello")
		},
		"it is deleted": func(t *testing.T, n *shakyNode) {
			n.leavesUnopened(t, "hello")
			os.RemoveAll(n.bob.path("identity.mail/seen"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := startShakyNode(t)
			story(t, n)
			n.wantQuiet(t)
		})
	}
}

// startsReading starts a read, and returns a function that checks its next letter, and one that waits for its end.
func (p *penPal) startsReading(t *testing.T, flags ...string) (next func(want string), end func(kill bool)) {
	t.Helper()
	cmd := p.command(append([]string{"read", "--json"}, flags...)...)
	out, err := cmd.StdoutPipe()
	if err != nil || cmd.Start() != nil {
		t.Fatal("read does not start", err)
	}
	t.Cleanup(func() { cmd.Process.Kill() })
	lines := bufio.NewScanner(out)
	next = func(want string) {
		t.Helper()
		if lines.Scan(); !strings.Contains(lines.Text(), `"text":"`+want+`"`) {
			t.Fatalf("read prints %q, want the text %q", lines.Text(), want)
		}
	}
	return next, func(kill bool) {
		if kill {
			cmd.Process.Signal(os.Interrupt)
		}
		cmd.Wait()
	}
}

func TestMailOvertakesLettersWhoseNodeHangs(t *testing.T) {
	t.Parallel()
	n := startShakyNode(t)
	n.leavesUnopened(t, "old")
	release := n.stalls()
	n.writes(t, "dora", "first")
	n.writes(t, "", "quick")
	n.writes(t, "dora", "second")
	next, end := n.bob.startsReading(t, "--all")
	next("quick")
	release()
	next("old")
	next("first")
	next("second")
	end(false)
	n.wantQuiet(t)
}

func TestALetterStaysNewIfItsLookupIsInterrupted(t *testing.T) {
	t.Parallel()
	n := startShakyNode(t)
	release := n.stalls()
	n.writes(t, "cleo", "hello")
	n.writes(t, "", "quick")
	next, end := n.bob.startsReading(t)
	next("quick")
	end(true)
	release()
	n.bob.reads(t, "hello")
}

func TestFollowOpensALetterOnceTheNodeIsBack(t *testing.T) {
	t.Parallel()
	n := startShakyNode(t)
	n.leavesUnopened(t, "before")
	printed := n.bob.follows(t).printed
	n.writes(t, "dora", "during")
	wantPrinted(t, printed, "Not opened")
	release := n.stalls()
	n.writes(t, "", "quick")
	wantPrinted(t, printed, "| quick")
	release()
	wantPrinted(t, printed, "| before")
	wantPrinted(t, printed, "| during")
}

func TestAWalletsMailIsSortedAfterASlowLookup(t *testing.T) {
	t.Parallel()
	n := startShakyNode(t)
	bob := walletUser(t, n.gatekeeper, n.relay, "did:cid:bob", "0")
	bob.env = append(bob.env, n.bob.env[len(n.bob.env)-1]) // the shaky node
	key := bob.secret(t)
	to := did.Party{ID: bob.DID, Agreement: []did.AgreementKey{{ID: key.KeyID, Curve: did.X25519, Key: key.Key.PublicKey()}}}
	slow, errSlow := didcrypt.Authcrypt(didcrypt.Basic("did:cid:cleo", bob.DID, "slow", time.Now()), n.sender("did:cid:cleo"), to)
	quick, errQuick := didcrypt.Anoncrypt(didcrypt.Basic("", bob.DID, "quick", time.Now()), to)
	if errSlow != nil || errQuick != nil {
		t.Fatal(errSlow, errQuick)
	}
	mustDeposit(t, n.relay, slow)
	mustDeposit(t, n.relay, quick)
	release := n.stalls()
	next, end := bob.startsReading(t)
	next("quick")
	release()
	next("slow")
	end(false)
	bob.wantAtRelay(t, 0)
	if n.calls.Load() != 1 {
		t.Errorf("%d lookups, want 1", n.calls.Load())
	}
}

func TestAfterPrintsALateLetterUnderItsOldNumber(t *testing.T) {
	t.Parallel()
	n := startShakyNode(t)
	n.fails(nodeAnswer(http.StatusBadGateway, ""))
	n.writes(t, "cleo", "late")
	n.bob.reads(t, "?", "--after", "0")
	n.writes(t, "", "plain")
	n.bob.reads(t, "plain", "--after", "1")
	n.recovers()
	if l := n.bob.reads(t, "late", "--after", "2")[0]; l.Number != 1 || !l.New {
		t.Errorf("the letter is %+v, want the number 1, and new", l)
	}
	n.bob.reads(t, "", "--after", "2")
}
