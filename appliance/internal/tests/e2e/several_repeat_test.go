//go:build slow

package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestAnEnvelopeRepeatedAtAnotherRelayGetsTheSameID(t *testing.T) {
	t.Parallel()
	relays, owner, deposits := startSharing(t, 2), newWallet(t), 0
	// The relays tell each other after the answer, so a repeat can come too early.
	eventually(t, time.Minute, func() (bool, string) {
		deposits++
		packed := envelope(700, fmt.Sprint(deposits), owner)
		first := mustDeposit(t, relays[0], packed)
		time.Sleep(time.Duration(deposits) * 10 * time.Millisecond)
		second := mustDeposit(t, relays[1], packed)
		return first == second, fmt.Sprintf("the ids are %s and %s", first, second)
	})
	mail, err := relays[0].fetch(owner)
	if err != nil {
		t.Fatal(err)
	}
	last := string(envelope(700, fmt.Sprint(deposits), owner))
	if n := len(slices.DeleteFunc(mail, func(m message) bool { return m.Message != last })); n != 1 {
		t.Errorf("the mailbox has the repeated envelope %d times", n)
	}
}
