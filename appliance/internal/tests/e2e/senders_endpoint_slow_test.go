//go:build slow

package e2e

import (
	"context"
	"os"
	"os/exec"
	"testing"
	"time"
)

// TestStandardSendersPostToTheEndpoint runs standard.mjs, which packs with didcomm-node.
func TestStandardSendersPostToTheEndpoint(t *testing.T) {
	t.Parallel()
	installClients(t)
	r := startRelay(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	node := exec.CommandContext(ctx, program(t, "node"), "standard.mjs")
	node.Env = append(os.Environ(), "RELAY="+r.URL)
	if out, err := node.CombinedOutput(); err != nil {
		t.Fatalf("standard.mjs: %v\n%s\n%s", err, out, r.log)
	}
}
