package e2e

import (
	"bytes"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
)

// mailing is numbered envelopes of one size, which go to its owners in turn. No two are equal: a relay stores equal
// envelopes once, and a benchmark with such envelopes would not measure the disk.
type mailing struct {
	owners []wallet
	heads  [][]byte // the beginning of the envelopes for each owner
	blank  []byte   // an envelope, whose head and number are to be replaced
}

// numberEnd follows the number of an envelope, which is the end of its ciphertext.
const (
	numberEnd    = `"}`
	numberDigits = 12
)

func newMailing(t testing.TB, size, mailboxes int) *mailing {
	t.Helper()
	const headBytes = 512
	m := &mailing{}
	for range mailboxes {
		w := newWallet(t)
		m.owners, m.heads = append(m.owners, w), append(m.heads, envelope(headBytes+len(numberEnd), "", w)[:headBytes])
	}
	m.blank = envelope(size, "", m.owners[0])
	return m
}

// deposit posts the envelope with the number i.
func (m *mailing) deposit(c *connection, i int) error {
	if len(c.packed) != len(m.blank) {
		c.packed = bytes.Clone(m.blank)
	}
	copy(c.packed, m.heads[i%len(m.heads)])
	copy(c.packed[len(c.packed)-len(numberEnd)-numberDigits:], fmt.Sprintf("%0*d", numberDigits, i))
	return c.deposit(c.packed)
}

// checkStored returns an error unless the owners can fetch each of the first n envelopes once, and no others.
func (m *mailing) checkStored(t testing.TB, r *relay, n int) error {
	t.Helper()
	fetched := make([]atomic.Int32, n)
	share(t, r.connections(t, 4), len(m.owners), func(c *connection, mailbox int) error {
		answer, err := c.fetch(m.owners[mailbox])
		for err == nil {
			end := bytes.Index(answer, []byte(`\"}"`)) // of an envelope in a JSON string
			if end < numberDigits {
				break
			}
			i, err := strconv.Atoi(string(answer[end-numberDigits : end]))
			if err != nil || i >= n || i%len(m.owners) != mailbox {
				return fmt.Errorf("mailbox %d has an envelope that ends with %s", mailbox, answer[end-numberDigits:end])
			}
			fetched[i].Add(1)
			answer = answer[end+1:]
		}
		return err
	})
	for i := range fetched {
		if times := fetched[i].Load(); times != 1 {
			return fmt.Errorf("envelope %d of %d is stored %d times", i, n, times)
		}
	}
	return nil
}

func TestABenchmarkNoticesEnvelopesThatAreNotStored(t *testing.T) {
	t.Parallel()
	r, mail := startRelay(t), newMailing(t, 1<<10, 3)
	c := r.connections(t, 1)
	share(t, c, 10, func(c *connection, i int) error { return mail.deposit(c, i%7) })
	if err := mail.checkStored(t, r, 10); err == nil || err.Error() != "envelope 7 of 10 is stored 0 times" {
		t.Errorf("with three repeats: %v, want envelope 7 to be missing", err)
	}
	share(t, c, 10, mail.deposit)
	if err := mail.checkStored(t, r, 10); err != nil {
		t.Error(err)
	}
}
