package sending

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestPartsAreSyncedBeforeTheirMessageWaits(t *testing.T) {
	const parts, record = "outbox/*.parts", "outbox/.*.new-*"
	sender := func(t *testing.T, mail string) uploading {
		u := newUploading(t, 1)
		u.Mail, u.offer = mail, rawOffer
		return u
	}
	submit := func(size int) func(*testing.T, string) func() error {
		return func(t *testing.T, mail string) func() error {
			u := sender(t, mail)
			u.answerAll(relayOff, 'p', 'w')
			s, err := u.writer().Prepare(t.Context(), "", contacts.Contact{DID: u.owner.DID()}, draftWith("look", size))
			if err != nil {
				t.Fatal(err)
			}
			return func() error {
				state, err := s.Submit(t.Context())
				if state != sent.Waiting || u.letters(t)[0].Upload == nil {
					return fmt.Errorf("it does not wait in parts, and is %s: %v", state, err)
				}
				return nil
			}
		}
	}
	fsynctest.Check(t, fsynctest.Case{
		Name: "send",
		Want: []string{parts},
		Prepare: func(t *testing.T, mail string) func() error {
			u := sender(t, mail)
			u.answerAll(relayOff, 'p')
			return func() error {
				if err := u.send(t, draftWith("look", snapshotBytes)); !strings.Contains(fmt.Sprint(err), waitsInOutbox) {
					return fmt.Errorf("it does not wait: %v", err)
				}
				return nil
			}
		},
	}, fsynctest.Case{
		Name: "a draft that waits gets its parts",
		Want: []string{parts, record},
		Prepare: func(t *testing.T, mail string) func() error {
			u := sender(t, mail)
			u.answerAll(relayOff)
			u.send(t, draftWith("look", photoBytes))
			u.answerAll(answer{})
			u.change(func() { u.offer = strings.Replace(rawOffer, "5242880", "1000000", 1) }) // one envelope is too small
			return func() error { return u.sendWaiting(t) }
		},
	}, fsynctest.Case{Name: "a short upload of the inbox", Want: []string{parts, record}, Prepare: submit(snapshotBytes)},
		fsynctest.Case{Name: "a long upload of the inbox", Want: []string{parts, record}, Prepare: submit(photoBytes)})
}
