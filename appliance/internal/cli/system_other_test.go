//go:build !linux

package cli

import (
	"strings"
	"testing"
)

func TestOnlyTheEnvironmentGivesARelayADefault(t *testing.T) {
	if _, err := (RelayFlags{}).Address(); err == nil || !strings.Contains(err.Error(), "give the URL") {
		t.Errorf("got %v, want to be asked for a URL", err)
	}
	t.Setenv("ARCHON_DIDCOMM_PORT", "4300")
	if got, err := (RelayFlags{}).Address(); err != nil || !strings.HasSuffix(got, ":4300") {
		t.Errorf("got %s, %v; want the port of the environment", got, err)
	}
}
