package e2e

import (
	"strings"
	"testing"
)

func TestAScriptThatRetriesLeavesNothingInTheOutbox(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	f.door.set(doorOff)
	f.ann.env = append(f.ann.env, "HOLDMAIL_SEND_NO_OUTBOX=")
	f.ann.says(t, 75, toBob("by hand"), "waits in the outbox")
	f.ann.says(t, 75, toBob("by hand", "--no-outbox"), "still waits in the outbox")
	f.ann.says(t, 75, toBob("at 10:00", "--no-outbox"), "not put into the outbox")
	f.ann.env = append(f.ann.env, "HOLDMAIL_SEND_NO_OUTBOX=on")
	f.ann.says(t, 75, toBob("at 10:05"), "not put into the outbox")
	if listed := f.ann.must(t, "outbox"); strings.Count(listed, " bob ") != 1 {
		t.Errorf("the outbox lists %q, want only the letter that was sent without the flag", listed)
	}

	f.door.set(doorOpen)
	f.ann.must(t, "outbox", "--send")
	f.door.set(doorMute)
	f.ann.says(t, 75, toBob("at 10:10"))
	f.door.set(doorOpen)
	f.ann.says(t, 0, toBob("at 10:10"), "this was a retry")
	f.bob.reads(t, "by hand,at 10:10")
	f.ann.must(t, toBob("at 10:10")...)
	f.bob.reads(t, "at 10:10")
}

func TestMailboxShowListsMoreThanOneAnswerOfAFetch(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	bob := newPenPal(t).at(t, r.URL)
	bob.getsBacklog(t, r, "letter", 5, 20_000)
	if listed := bob.must(t, "mailbox", "show", "--max-answer", "40kb"); strings.Count(listed, "\n") != 5 {
		t.Errorf("listed %q, want five messages", listed)
	}
	bob.fails(t, 1, "raise --max-answer", "mailbox", "show", "--max-answer", "10kb")
}

func TestRemoveTakesMoreThanOneAnswerOfAFetch(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	bob := newPenPal(t).at(t, r.URL)
	for _, which := range []string{"--all", "--older-than=0.001s"} {
		bob.getsBacklog(t, r, "letter", 5, 20_000)
		if said := bob.must(t, "remove", which, "--max-answer", "10kb"); said != "5 removed\n" {
			t.Errorf("remove %s said %q, want 5 removed", which, said)
		}
	}
}
