package opening

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

func TestTheAdviceForAnUnopenedLetterFitsItsSender(t *testing.T) {
	for _, tt := range []struct {
		sender did.ID
		cause  error
		want   string
	}{
		{"did:cid:ann", ErrNotLookedUp, `"holdmail read 7" asks for it`},
		{"did:cid:ann", errors.New("no node"), `no node; once that has changed, "holdmail read 7" opens`},
		{"did:web:ann.example", ErrNotLookedUp, `"holdmail read --look-up 7" asks for it`},
		{"did:foo:ann", ErrNotLookedUp, `"holdmail read --look-up 7" asks for it`},
		{"did:peer:4zQmd8CpeFPci817KDsbSAKWcXAE2mjvCQSasRewvbSF54Bd", ErrNotLookedUp, `"holdmail contact add NAME DID"; then "holdmail read 7"`},
		{"did:peer:3zQmd8CpeFPci817KDsbSAKWcXAE2mjvCQSasRewvbSF54Bd", ErrNotLookedUp, "nothing can look them up"},
	} {
		if got := WhyUnopened(7, tt.sender, tt.cause); !strings.Contains(got, tt.want) {
			t.Errorf("for %s: %s; want %s", tt.sender, got, tt.want)
		}
	}
}
