package walletcmd

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
)

func collectorWithFile(t *testing.T) collector {
	owner, file := savedIdentity(t, "https://old.example/didcomm")
	return collector{owner: owner, inbox: inbox.Inbox(mailOf(file)), relays: relaysOf(owner), source: source{file: file}}
}

func TestAReadSavesNothingAfterItsIdentityIsReplaced(t *testing.T) {
	c := collectorWithFile(t)
	store := c.held(c.inbox.Store())
	next, err := identity.NewAddress("https://new.example/didcomm")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(store.Save(client.Message{Envelope: "before"}), store.Sync(), replaceIdentity(next, c.source.file)); err != nil {
		t.Fatal(err)
	}
	wantError(t, store.Save(client.Message{Envelope: "after"}), "holdmail read --identity "+asideName(c.source.file, 1))
	wantError(t, store.Sync(), "was replaced")
	if paths.IsTaken(string(c.inbox)) {
		t.Error("the new identity has a mail folder")
	}
	c.owner = next
	if got := c.savedForOld(); len(got) != 1 || !strings.Contains(got[0], "identity-old-1.json") {
		t.Errorf("the notices are %q, want one for the message that was saved before", got)
	}
}

func TestReplaceWaitsForAReadThatUsesTheFolder(t *testing.T) {
	c := collectorWithFile(t)
	wantError(t, c.holdToWrite(func() error {
		_, err := lockMail(string(c.inbox), 0)
		return err
	}), "a read is still saving or printing")
	wantError(t, replaceIdentity(newIdentity(t), c.source.file), "")
}

func TestAsidesAreFoundByTheirNames(t *testing.T) {
	_, file := savedIdentity(t, "")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"identity-old-2.json", "identity-old-10.json", "identity-old-03.json", "other-old-1.json", "identity-old-2-old-1.json"} {
		wantError(t, os.WriteFile(filepath.Join(filepath.Dir(file), name), text, 0o600), "")
	}
	wantError(t, os.WriteFile(asideName(file, 4), []byte("damaged"), 0o600), "")
	var got []int
	for _, old := range asidesOf(file) {
		got = append(got, old.number)
	}
	if want := []int{10, 2}; !slices.Equal(got, want) {
		t.Errorf("found the numbers %v, want %v", got, want)
	}
}

func TestAdviceForAnOldAddress(t *testing.T) {
	const a, b = "https://a.example/didcomm", "https://b.example/didcomm"
	const read = "holdmail read --identity 'my old.json' --socks 127.0.0.1:9050"
	for _, tt := range []struct {
		name, present string
		relays, want  []string // want has the end of each line
	}{
		{"the same relay", "https://A.example", nil, nil},
		{"another relay", b, nil, []string{read, "holdmail policy forward-to " + b + " --relay " + a + " --identity 'my old.json' --socks 127.0.0.1:9050"}},
		{"it is forwarded", b, []string{a, b}, []string{read}},
		{"no relay forwards there", "http://localhost:4236", nil, []string{read}},
	} {
		owner, _ := savedIdentity(t, a, tt.relays...)
		got := oldIdentity{Identity: owner, file: "my old.json"}.advice([]string{tt.present}, source{socks: "127.0.0.1:9050"})
		if !slices.EqualFunc(got, tt.want, strings.HasSuffix) {
			t.Errorf("%s: the advice is %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestFollowRepeatsAWarningOnlyAfterItsCauseHasEnded(t *testing.T) {
	var w warnings
	closed := []string{"closed"}
	for i, step := range []struct {
		texts []string
		sure  bool
		want  int
	}{{closed, true, 1}, {closed, true, 0}, {nil, false, 0}, {closed, true, 0}, {nil, true, 0}, {closed, false, 1}} {
		_, got := printed(t, func() error { w.update("relay", step.texts, step.sure); return nil })
		if strings.Count(got, "\n") != step.want {
			t.Errorf("step %d printed %q, want %d lines", i, got, step.want)
		}
	}
}
