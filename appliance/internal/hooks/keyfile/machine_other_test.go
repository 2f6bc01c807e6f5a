//go:build !linux

// Linux may lack a machine id, as in a container.

package keyfile

import "testing"

func TestThisComputerIsKnown(t *testing.T) {
	if c := ThisComputer(); c.ID == "" || c != ThisComputer() {
		t.Errorf("got %+v, then %+v; want the same id", c, ThisComputer())
	}
}
