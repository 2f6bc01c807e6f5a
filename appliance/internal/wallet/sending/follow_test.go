package sending

import (
	"context"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestFollowWritesNothingWhileALetterWaits(t *testing.T) {
	for _, state := range []outbox.State{outbox.Waiting, outbox.Started} {
		t.Run(string(state), func(t *testing.T) {
			p := Retrier{notify: notice.Print, mail: t.TempDir()}
			// Each try fails without a call, because the identity is missing.
			box := string(putLetter(t, p, outbox.Letter{State: state, Since: time.Now(), To: "did:x:bob", Identity: "did:x:ann"}).box)
			old := time.Unix(1e9, 0)
			wallettest.Printed(t, func() error {
				synctest.Test(t, func(t *testing.T) {
					var running sync.WaitGroup
					defer running.Wait()
					ctx, stop := context.WithCancel(t.Context())
					defer stop()
					running.Go(func() { p.Follow(ctx) })
					time.Sleep(time.Minute)
					synctest.Wait()
					wallettest.WantError(t, os.Chtimes(box, old, old), "")
					time.Sleep(3 * maxRetryPause)
					if folder, err := os.Stat(box); err != nil || !folder.ModTime().Equal(old) {
						t.Errorf("the outbox is %+v, %v; want it unchanged", folder, err)
					}
				})
				return nil
			})
			if files, err := os.ReadDir(box); len(files) != 1 {
				t.Errorf("the outbox has %v, %v after the end; want only the letter", files, err)
			}
		})
	}
}

func TestFollowReadsTheOutboxOnlyAfterAChange(t *testing.T) {
	p := Retrier{notify: notice.Print, mail: t.TempDir()}
	putLetter(t, p, waitingFor("did:x:bob"))
	synctest.Test(t, func(t *testing.T) {
		letters := watchedLetters{retrier: p}
		for range 4 {
			letters.current()
			time.Sleep(outboxInterval)
		}
		if first, second := letters.current(), letters.current(); &first[0] != &second[0] {
			t.Error("the letter was read again without a change")
		}
		putLetter(t, p, waitingFor("did:x:cat"))
		if got := letters.current()[0].To; got != "did:x:cat" {
			t.Errorf("the letter is for %s, want the new one for did:x:cat", got)
		}
	})
}

func TestFollowFindsTheOutboxOfAnOldIdentityThatIsRestoredInPlace(t *testing.T) {
	_, file := wallettest.SavedIdentity(t, "")
	key, err := os.ReadFile(file)
	wallettest.WantError(t, err, "")
	aside := strings.TrimSuffix(file, ".json") + "-old-1.json"
	wallettest.WantError(t, os.WriteFile(aside, nil, 0o600), "")
	putLetter(t, Retrier{notify: notice.Print, mail: wallet.MailOf(aside)}, waitingFor("did:x:bob"))
	synctest.Test(t, func(t *testing.T) {
		letters := watchedLetters{retrier: Retrier{notify: notice.Print, identityFile: file, asides: new(wallet.KnownAsides)}}
		for range 4 {
			letters.current()
			time.Sleep(outboxInterval)
		}
		wallettest.WantError(t, os.WriteFile(aside, key, 0o600), "")
		if got := len(letters.current()); got != 1 {
			t.Errorf("%d letters, want the one of the old identity", got)
		}
	})
}
