//go:build slow

package e2e

import (
	"context"
	"os"
	"os/exec"
	"testing"
	"time"
)

// TestNodeClientsExchangeMail runs the wallets of clients.mjs. They encrypt and
// decrypt with the npm packages didcomm-node and jose, and sign with Node's crypto.
func TestNodeClientsExchangeMail(t *testing.T) {
	t.Parallel()
	installClients(t)
	g := startGatekeeper(t)
	r := startRelay(t, "ARCHON_GATEKEEPER_URL="+g.URL)

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	node := exec.CommandContext(ctx, program(t, "node"), "clients.mjs")
	node.Env = append(os.Environ(), "RELAY="+r.URL, "GATEKEEPER="+g.URL)
	out, err := node.CombinedOutput()
	if err != nil {
		t.Fatalf("clients.mjs: %v\n%s\n%s", err, out, r.log)
	}
	t.Logf("%s", out)
}
