//go:build long

package e2e

import (
	"testing"
)

// TestABackupIsRestoredOnAnotherArchitecture makes a backup under load here, and restores it on each board.
func TestABackupIsRestoredOnAnotherArchitecture(t *testing.T) {
	for _, b := range boards() {
		t.Run(b.name, func(t *testing.T) {
			t.Parallel()
			newDrill(t).run(t, b.holdmail(t)...)
		})
	}
}
