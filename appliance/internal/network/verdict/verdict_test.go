package verdict_test

import (
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
)

func TestTheErrorsOfThisReleaseAreARelaysWord(t *testing.T) {
	for _, err := range []error{mailbox.ErrNotKept, mailbox.ErrNotEnvelope, mailbox.ErrNoOwner, safehttp.ErrEndpoint, safehttp.ErrNotHTTPS} {
		if !verdict.IsByRelay(400, fmt.Appendf(nil, `{"error":%q}`, err)) {
			t.Errorf("%q is not recognized", err)
		}
	}
}
