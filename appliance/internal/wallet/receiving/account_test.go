package receiving

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/filelock"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func accountWithFile(t *testing.T) account {
	owner, file := wallettest.SavedIdentity(t, "https://old.example/didcomm")
	return account{owner: owner, inbox: inbox.Inbox(wallet.MailOf(file)), relays: wallet.RelaysOf(owner), file: file}
}

func TestAReadSavesNothingAfterItsIdentityIsReplaced(t *testing.T) {
	c := accountWithFile(t)
	store := c.guarded(c.inbox.Store())
	next := wallettest.NewAddress(t, "https://new.example/didcomm")
	if err := errors.Join(store.Save(client.Message{Envelope: "before"}), store.Sync(), wallet.ReplaceIdentity(next, c.file)); err != nil {
		t.Fatal(err)
	}
	wallettest.WantError(t, store.Save(client.Message{Envelope: "after"}), "holdmail read --identity "+wallet.AsidesOf(c.file)[0].File)
	wallettest.WantError(t, store.Sync(), "was replaced")
	if paths.IsTaken(string(c.inbox)) {
		t.Error("the new identity has a mail folder")
	}
	c.owner = next
	if got := (adviser{account: c}).savedForOld(); len(got) != 1 || !strings.Contains(got[0], "identity-old-1.json") {
		t.Errorf("the notices are %q, want one for the message that was saved before", got)
	}
}

func TestFollowRepeatsAWarningOnlyAfterItsCauseHasEnded(t *testing.T) {
	w := warnings{notify: notice.Print}
	closed := []string{"closed"}
	for i, step := range []struct {
		texts []string
		sure  bool
		want  int
	}{{closed, true, 1}, {closed, true, 0}, {nil, false, 0}, {closed, true, 0}, {nil, true, 0}, {closed, false, 1}} {
		_, got := wallettest.Printed(t, func() error { w.update("relay", step.texts, step.sure); return nil })
		if strings.Count(got, "\n") != step.want {
			t.Errorf("step %d printed %q, want %d lines", i, got, step.want)
		}
	}
}

func TestAReadOutlastsAReplaceThatIsUndone(t *testing.T) {
	c := accountWithFile(t)
	wallettest.WantError(t, os.Mkdir(string(c.inbox), 0o700), "")
	lock, err := filelock.OpenMovableFolder(string(c.inbox))
	if err != nil {
		t.Fatal(err)
	}
	aside := c.file + ".aside"
	wallettest.WantError(t, errors.Join(filelock.Try(lock, filelock.Exclusive), os.Rename(c.file, aside)), "")
	undone := make(chan error)
	time.AfterFunc(100*time.Millisecond, func() { undone <- errors.Join(os.Rename(aside, c.file), lock.Close()) })
	_, err = c.current()
	wallettest.WantError(t, errors.Join(err, <-undone), "")
}
