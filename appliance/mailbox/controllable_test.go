package mailbox

import (
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

func TestOnlyControllableDIDsAreRememberedAndNotTooMany(t *testing.T) {
	var c controllable
	for i := range 2*maxControllable + 1 {
		for range 2 {
			if good, bad := c.is(did.ID(fmt.Sprint("did:cid:", i))), c.is("did:key:zabc"); !good || bad {
				t.Fatalf("a DID with a document elsewhere: %v; one without a key: %v", good, bad)
			}
		}
		if got, want := len(c.known), i%maxControllable+1; got != want {
			t.Fatalf("%d of %d DIDs are remembered, want %d", got, i+1, want)
		}
	}
}
