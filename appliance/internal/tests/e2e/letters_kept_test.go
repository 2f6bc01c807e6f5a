//go:build slow

package e2e

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// keeper returns a person who has read many anonymous messages, and then one from their own address.
func keeper(t testing.TB, r *relay, kept int) *penPal {
	t.Helper()
	p := newPenPal(t).at(t, r.URL)
	party, err := p.DID.Party()
	envelope, packErr := didcrypt.Anoncrypt(didcrypt.Basic("", p.DID, "kept", time.Now()), party)
	err = cmp.Or(err, packErr, os.MkdirAll(p.path("identity.mail/seen"), 0o700))
	for i := range kept {
		err = cmp.Or(err, os.WriteFile(p.path(fmt.Sprintf("identity.mail/seen/%06d-00000000-0000-4000-8000-%012[1]d", i+1)), envelope, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	p.must(t, "send", string(p.DID), "question")
	p.reads(t, "question")
	return p
}

func TestANewMessageAndAReplyTouchNoKeptMessage(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	p := keeper(t, r, 9)
	// A message that waits for its sender's key, and an announcement without an answer, each begin a search.
	p.gets(t, r, didcrypt.Basic("did:cid:cleo", p.DID, "unopened", time.Now()), didcrypt.Secret{KeyID: "did:cid:cleo#x", Key: p.secret(t).Key})
	p.reads(t, "?")
	p.must(t, "contact", "add", "me", string(p.DID))
	p.must(t, "identity", "announce", "me", "--from", newPenPal(t).at(t, r.URL).path("identity.json"))
	trace := filepath.Join(p.home, "trace")
	p.machine = []string{"strace", "-f", "-s", "999", "-e", "trace=%file", "-o", trace}
	for _, line := range []string{"reply 10 yes", "read", "reply 10 no", "read --after 13"} {
		p.must(t, strings.Fields(line)...)
		calls, err := os.ReadFile(trace)
		if err != nil || !bytes.Contains(calls, []byte("seen/00001")) {
			t.Fatalf("the trace of %q lacks its own message: %v", line, err)
		}
		if call := regexp.MustCompile(`.*["/]00000\d-.*`).Find(calls); call != nil {
			t.Errorf("%q touches a kept message: %s", line, call)
		}
	}
}

func BenchmarkWalletWithKeptMessages(b *testing.B) {
	for _, kept := range []int{1000, 10000} {
		r := startRelay(b)
		p := keeper(b, r, kept)
		b.Run(fmt.Sprint("read/", kept), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				p.gets(b, r, didcrypt.Basic("", p.DID, "new", time.Now()), didcrypt.Secret{})
				b.StartTimer()
				p.reads(b, "new")
			}
		})
		b.Run(fmt.Sprint("reply/", kept), func(b *testing.B) {
			for b.Loop() {
				p.must(b, "reply", fmt.Sprint(kept+1), "answer")
			}
		})
	}
}
