//go:build slow

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// torsocksFeatures returns the commands of a person with a public relay, for whom only torsocks asks for Tor.
func torsocksFeatures() []feature {
	return []feature{
		{"wallet under torsocks", callsOnion, walletUnderTorsocks},
		{"letter from torsocks", callsOnion, letterFromTorsocks},
		{"home computer under torsocks", callsOnion, homeUnderTorsocks},
	}
}

// newTorsocksUser returns a person with the variables of "torsocks --port 9999".
func (h *household) newTorsocksUser(t testing.TB) *penPal {
	t.Helper()
	h.moveTor(t, "127.0.0.1:9999")
	return h.newUser(t, "XDG_STATE_HOME=", "LD_PRELOAD=libtorsocks.so", "TORSOCKS_CONF_FILE="+os.DevNull, "TORSOCKS_TOR_PORT=9999")
}

func walletUnderTorsocks(t *testing.T, h *household) {
	ann := h.newTorsocksUser(t).at(t, friendsRelay)
	bob := newWallet(t)
	bob.DID, _ = h.outside.newCorrespondent(t, "web", bob)
	h.runs(t, ann, "send", bob.DID, "Hello", "--anonymous", "--retry", "0", "--no-outbox")
	h.outside.friend.awaitMessages(t, bob, 1)
	depositLetter(t, h.outside.friend, ann, "", didcrypt.Secret{})
	h.wantRead(t, ann)
	h.runs(t, ann, "policy", "show")
	h.runs(t, ann, "health", friendsRelay)
	if _, stderr, code := outcomeOf(t, ann.command("health", "http://pi.lan")); code == 0 || !strings.Contains(stderr, "name server") {
		t.Errorf("health at a name that only the outside name server could know exits with %d: %s", code, stderr)
	}
}

// The letter is written while Tor is stopped, and a command without torsocks sends it.
func letterFromTorsocks(t *testing.T, h *household) {
	ann, bob := h.newTorsocksUser(t), h.outside.newFriend(t)
	h.tor.stop()
	if _, stderr, code := outcomeOf(t, ann.command("send", string(bob.DID), "Hello", "--anonymous")); code != 75 {
		t.Fatalf("without Tor, send exits with %d, want 75: %s", code, stderr)
	}
	h.tor.start(t)
	read := ann.command("read") // fails without an identity, and tries the outbox all the same
	read.Env = append(read.Env, "LD_PRELOAD=")
	outcomeOf(t, read)
	bob.reads(t, "Hello")
}

// The friend's relay takes no webhooks, so pull fails and posts an alert.
func homeUnderTorsocks(t *testing.T, h *household) {
	topic, pushes := h.outside.newTopic()
	desk := h.newTorsocksUser(t)
	desk.must(t, "pair", "--relay", friendsRelay)
	desk.must(t, "hook", "new", "door", "--to", "https://web.example/door")
	use := func() string {
		outcomeOf(t, desk.command("doctor", "home"))
		_, stderr, _ := outcomeOf(t, desk.command("pull", "--once", "--alert-url", topic))
		return stderr
	}
	h.duringOutage(t, func() { use() })
	if got, want := use(), "does not accept webhooks"; !strings.Contains(got, want) {
		t.Errorf("pull says %q, want the relay's answer: %q", got, want)
	}
	h.wantPush(t, pushes, "holdmail")
}
