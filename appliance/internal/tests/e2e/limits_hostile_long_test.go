//go:build long

package e2e

import (
	"testing"
	"time"
)

// TestEachHostileClient has eight sources try one attack with all connections that a relay accepts.
func TestEachHostileClient(t *testing.T) {
	t.Parallel()
	for _, a := range append(attacks(), attack{name: "none", interval: time.Hour}) {
		t.Run(a.name, func(t *testing.T) {
			connections := 128
			if a.name == "none" {
				connections = 0
			}
			newAttacked(t, a.protocol != "http/1.1").withstand(t, []attack{a}, connections, 12*time.Second, floodMemory)
		})
	}
}
