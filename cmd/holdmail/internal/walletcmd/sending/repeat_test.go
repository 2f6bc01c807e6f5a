package sending

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sent"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

func TestWhichTextsAreRepeats(t *testing.T) {
	// A step is a text for Ben, with + for --again, or one of: off, on, read, and cat for a message to Cat.
	for _, tt := range []struct{ name, steps, want string }{
		{"a new message ends the repeat", "off hot on cool hot", "hot cool hot"},
		{"also after a read has delivered", "off hot on read cool hot", "hot cool hot"},
		{"the second may wait and be repeated", "off hot on cool off hot hot on read hot", "hot cool hot"},
		{"a repeat ends none", "off a b c on a b c", "a b c"},
		{"a failed message ends none", "off hot on read off cool on hot read", "hot cool"},
		{"a message to another ends none", "off hot on read cat hot", "hot"},
		{"--again while the text waits", "off hot hot+ hot+ on read", "hot hot hot"},
		{"--again after the text has left", "off hot on read hot+", "hot hot"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			u := newUser(t, deadRelay)
			ben := u.meet(t, "ben")
			u.meet(t, "cat")
			for step := range strings.FieldsSeq(tt.steps) {
				switch step {
				case "off":
					ben.answer.Store(relayOff)
				case "on":
					ben.answer.Store(stored)
				case "read":
					retryAll(t, Send{LetterFlags: u.LetterFlags})
				case "cat":
					u.send(t, "cat", "hello")
				default:
					s := Send{"ben", new(string), u.LetterFlags}
					*s.Text, s.Again = strings.CutSuffix(step, "+")
					wallettest.WantTemporary(t, run(t, s), ben.answer.Load() == relayOff)
				}
			}
			want := strings.Fields(tt.want)
			for i, m := range ben.take(t, len(want)) {
				if got, _ := m.Text(); got != want[i] {
					t.Errorf("message %d is %q, want %q", i+1, got, want[i])
				}
			}
			mail, _ := u.Inbox()
			if copies, err := sent.In(string(mail)).List(u.self(t).DID(), ben.DID()); len(copies) != len(want) {
				t.Errorf("%d copies, %v; want %d", len(copies), err, len(want))
			}
		})
	}
}

func TestAReplyWithAgainIsNoRepeat(t *testing.T) {
	u := newUser(t, deadRelay)
	ben := u.meet(t, "ben")
	u.receive(t, ben, "id", "", true)
	u.Again = true
	ben.answer.Store(relayOff)
	wallettest.WantTemporary(t, u.reply(t, 1), true)
	ben.answer.Store(stored)
	wallettest.WantError(t, u.reply(t, 1), "")
	ben.take(t, 2)
}

func TestTheWarningOfARepeatNamesAgain(t *testing.T) {
	u := newUser(t, deadRelay)
	ben := u.meet(t, "ben")
	ben.answer.Store(relayOff)
	wallettest.WantTemporary(t, run(t, Send{"ben", new("hot"), u.LetterFlags}), true)
	ben.answer.Store(stored)
	wallettest.WantSaid(t, u.send(t, "ben", "hot"), "--again")
}
