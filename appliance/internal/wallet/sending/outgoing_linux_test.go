package sending

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAStartedCopyGivesItsRoomToTheLetter(t *testing.T) {
	p := newPenPals(t, stored)
	wallettest.WantError(t, p.try(t, stored), "") // makes the folders
	o, err := p.writer().address(t.Context(), contacts.Contact{DID: did.ID(p.To), Private: true})
	wallettest.WantError(t, err, "")
	o.at = entry{ID: outbox.ID([32]byte{}), box: outbox.In(p.Mail), notify: notice.Print}
	o.draft, o.isPacked = Draft{id: "1", Text: "hi"}, true
	wantFiles := func(want int) {
		t.Helper()
		if files, err := os.ReadDir(filepath.Join(string(sent.In(p.Mail)), "pending")); len(files) != want {
			t.Errorf("pending/ has %v, with the error %v; want %d files", files, err, want)
		}
	}

	o.startCopy()
	wantFiles(1)
	p.wantCopies(t, sent.Sent)
	if o.removeCopyIfFull(syscall.EIO) || !o.removeCopyIfFull(syscall.ENOSPC) {
		t.Error("want room only for a full disk")
	}
	wantFiles(0)
	o.keepCopy()
	p.wantCopies(t, sent.Sent, sent.Unknown)
}
