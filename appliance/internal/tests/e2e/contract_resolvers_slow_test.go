//go:build slow

package e2e

import (
	"context"
	"os"
	"os/exec"
	"testing"
	"time"
)

// TestKeyJWKAndPeerDIDsNeedNoNetwork runs the wallets of resolvers.mjs against a
// relay without a Gatekeeper.
func TestKeyJWKAndPeerDIDsNeedNoNetwork(t *testing.T) {
	t.Parallel()
	installClients(t)
	r := startRelay(t, "HOLDMAIL_RESOLVERS=key,jwk,peer")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	node := exec.CommandContext(ctx, program(t, "node"), "resolvers.mjs")
	node.Env = append(os.Environ(), "RELAY="+r.URL)
	out, err := node.CombinedOutput()
	if err != nil {
		t.Fatalf("resolvers.mjs: %v\n%s\n%s", err, out, r.log)
	}
	t.Logf("%s", out)
}
