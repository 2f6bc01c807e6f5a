//go:build slow

package e2e

import (
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// Each of the two knows only the port of their own relay, and the onion name in the other's DID.
func TestTwoPeopleWriteToEachOtherThroughTor(t *testing.T) {
	t.Parallel()
	near, far := startTorMailbox(t), startTorMailbox(t)
	ann, bob := newPenPal(t, near.Env...).at(t, near.tor.Onion), newPenPal(t, far.Env...).at(t, far.tor.Onion)
	ann.must(t, "contact", "add", "bob", string(bob.DID))
	bob.must(t, "contact", "add", "ann", string(ann.DID))
	far.awaitFrom(t, near.tor.Socks)
	near.awaitFrom(t, far.tor.Socks)
	start := time.Now()

	ann.must(t, "send", "bob", "Hello through Tor", "--retry", "2m")
	if l := bob.reads(t, "Hello through Tor")[0]; l.Contact != "ann" {
		t.Errorf("Bob reads %+v, want a message from ann", l)
	}
	photo := noiseOf(3_200_000)
	far.stop(t)
	far.Env = append(far.Env, "HOLDMAIL_MAILBOXES="+string(bob.DID))
	far.start(t)
	ann.must(t, "send", "bob", "in parts", "--attach", savedAs(t, "photo.jpg", photo), "--retry", "2m")
	bob.readsFiles(t, "in parts", photo)
	bob.must(t, "send", "ann", "anonymous", "--anonymous", "--retry", "2m")
	bob.must(t, "send", "ann", "by my relay", "--via", far.tor.Onion, "--retry", "2m")
	// Without a Tor that he can use, his relay delivers.
	bob.env = append(bob.env, "ARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:"+porttest.Reserved(t))
	bob.must(t, "send", "ann", "without Tor", "--retry", "2m")
	bob.fails(t, 75, "needs Tor", "send", "ann", "not by my relay", "--anonymous")

	// Away from home, Ann reads through Tor.
	ann.env = append(ann.env, "ARCHON_DIDCOMM_PORT="+porttest.Reserved(t), "ARCHON_DIDCOMM_TOR_PROXY="+far.tor.Socks)
	ann.reads(t, "anonymous,by my relay,without Tor")

	far.kill(t)
	ann.env = append(ann.env, "ARCHON_DIDCOMM_TOR_PROXY="+near.tor.Socks)
	ann.fails(t, 75, "cannot be reached: the onion service refused the connection", "send", "bob", "x", "--retry", "0")
	t.Logf("the messages took %v", time.Since(start).Round(time.Millisecond))
}
