//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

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
	// After a late answer of Redis, a relay counts alone for a second. Each try has a new client.
	shared := func(network string) {
		t.Helper()
		host := 0
		eventually(t, 20*time.Second, func() (bool, string) {
			host++
			answered := readUntilRefused(t, relays, fmt.Sprint(network, host))
			if answered >= 85 && answered <= 115 {
				return true, ""
			}
			time.Sleep(200 * time.Millisecond) // spares the addresses, and the budget of all clients
			return false, fmt.Sprintf("a client got %d answers from three relays, want 85 to 115", answered)
		})
	}
	shared("203.0.113.")

	server.Signal(t, syscall.SIGSTOP)
	if answered := readUntilRefused(t, relays, "192.0.2.1"); answered < 300 {
		t.Errorf("a client got %d answers while Redis hangs, want the budgets of three relays", answered)
	}
	server.Signal(t, syscall.SIGCONT)
	shared("198.51.100.")
}
