package hookhash

import (
	"testing"
)

// Relays and logs have stored these hashes.
func TestTheHashOfAHook(t *testing.T) {
	const id, want = "secret-id", "2d4e223a1833d38ff89ba7abbfbd41df79b1680333e31d4e04618bcfa10059dd"
	if got := Text(id); got != want {
		t.Errorf("the hash of %q is %s, want %s", id, got, want)
	}
}
