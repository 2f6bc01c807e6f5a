//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// startRelaysWithBudgets starts three relays on one Redis server. A client may read 100 times in an hour.
func startRelaysWithBudgets(t *testing.T) (relays []*relay, server *redistest.Server) {
	server = redistest.New(t, "--appendonly", "no") // no disk makes it slow
	server.Start(t)
	for range 3 {
		relays = append(relays, startRelayWithBudgets(t, "ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL="+server.URL,
			"ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=100", "ARCHON_DRAWBRIDGE_DIDCOMM_READ_GLOBAL=100000",
			"ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600"))
	}
	return relays, server
}

// readUntilRefused calls the relays in turn until all of them refuse, and returns how many calls were answered.
// The calls need no Redis.
func readUntilRefused(t *testing.T, relays []*relay, address string) (answered int) {
	t.Helper()
	for i, refused := 0, 0; refused < len(relays); i++ {
		a := relays[i%len(relays)].mustCallFrom(t, address, http.MethodGet, "/api/v1/didcomm-endpoint", nil)
		if a.Status == http.StatusOK {
			answered++
			refused = 0
			continue
		}
		wantOverBudget(t, a)
		refused++
	}
	return answered
}

func TestClientOfSeveralRelaysHasOneBudget(t *testing.T) {
	t.Parallel()
	relays, server := startRelaysWithBudgets(t)
	shared := func(clients string) {
		t.Helper()
		answered := 0
		for i := range 10 { // on a busy machine Redis may answer a client too late
			if answered = readUntilRefused(t, relays, fmt.Sprint(clients, i)); answered >= 85 && answered <= 115 {
				return
			}
		}
		t.Errorf("a client got %d answers from three relays, want 85 to 115", answered)
	}
	shared("203.0.113.1")

	server.Signal(t, syscall.SIGSTOP)
	if answered := readUntilRefused(t, relays, "192.0.2.1"); answered < 300 {
		t.Errorf("a client got %d answers while Redis hangs, want the budgets of three relays", answered)
	}
	server.Signal(t, syscall.SIGCONT)
	shared("198.51.100.1")
}
