//go:build slow

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"testing"
)

// A stop does not wait for slow clients, and an answer that it cuts does not look
// complete.
func TestStopCutsSlowReaders(t *testing.T) {
	t.Parallel()
	r, owner := startRelay(t), newWallet(t)
	for n := range 16 {
		mustDeposit(t, r, envelope(1<<20, fmt.Sprint(n), owner))
	}
	var answers []net.Conn
	for range 10 {
		answer := r.fetchSlowly(t, owner)
		if _, err := io.ReadFull(answer, make([]byte, 1000)); err != nil {
			t.Fatal(err)
		}
		answers = append(answers, answer)
	}
	r.stop(t)
	for _, answer := range answers {
		rest, _ := io.ReadAll(answer)
		if len(rest) >= 16<<20 || bytes.HasSuffix(rest, []byte("\r\n0\r\n\r\n")) {
			t.Errorf("an answer that was cut ends after %d bytes as if it were complete", len(rest))
		}
	}
}
