package deliverylog

import (
	"os"
	"strings"
	"testing"
)

// Relays and logs have stored these hashes, and the relay, pull and the commands must agree on them.
func TestTheHashOfAHook(t *testing.T) {
	example, err := os.ReadFile("../../relay/server/testdata/hook_hash.txt")
	if err != nil {
		t.Fatal(err)
	}
	id, want, _ := strings.Cut(strings.TrimSpace(string(example)), " ")
	if got := HookHash(id); got != want {
		t.Errorf("the hash of %q is %s, want %s", id, got, want)
	}
}
