package verdict_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/internal/verdict"
	"github.com/holdmail/holdmail/internal/verdict/verdicttest"
)

func TestTheTableOfAnswers(t *testing.T) {
	for _, a := range verdicttest.Answers() {
		var pause time.Duration
		if strings.HasPrefix(a.Header, "Retry-After") {
			pause = time.Minute
		}
		if got := verdict.Of(a.Status, verdict.IsByRelay(a.Status, []byte(a.Body)), pause); got != a.Want {
			t.Errorf("%s: the verdict is %d, want %d", a.Name, got, a.Want)
		}
	}
}

func TestTheErrorsOfThisReleaseAreARelaysWord(t *testing.T) {
	for _, err := range []error{mailbox.ErrNotKept, mailbox.ErrNotEnvelope, mailbox.ErrNoOwner, egress.ErrEndpoint, egress.ErrNotHTTPS} {
		if !verdict.IsByRelay(400, fmt.Appendf(nil, `{"error":%q}`, err)) {
			t.Errorf("%q is not recognized", err)
		}
	}
}
