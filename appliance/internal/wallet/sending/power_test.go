package sending

import (
	"os"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// tear fills a part of the only letter with zeros, as a power cut can.
func (u uploading) tear(t *testing.T, part int) {
	t.Helper()
	l := u.letters(t)[0]
	path := outbox.In(u.Mail).Files(l.ID)[0] + ".parts"
	parts, err := os.ReadFile(path)
	wallettest.WantError(t, err, "")
	start := (&outbox.Upload{Parts: l.Upload.Parts[:part]}).Size()
	clear(parts[start:][:l.Upload.Parts[part].Size])
	wallettest.WantError(t, os.WriteFile(path, parts, 0o600), "")
}

func TestTheRepeatOfATornUploadBeginsAnew(t *testing.T) {
	for name, part := range map[string]int{"the relay has the torn part": 0, "it lacks the torn part": 2} {
		t.Run(name, func(t *testing.T) {
			u, d := newUploading(t, 1), album("hi", 3)
			u.leaveUpload(t, d, 1)
			u.tear(t, part)
			u.answerAll(proxyLimit, 'w')
			wallettest.WantError(t, u.send(t, d), "")
			u.want(t, "wgpppl", d)
			u.wantFiles(t)
		})
	}
}

func TestTheOutboxGivesUpATornUpload(t *testing.T) {
	u := newUploading(t, 1)
	u.leaveUpload(t, album("hi", 3), 1)
	u.tear(t, 2)
	wallettest.WantSaid(t, u.read(t), "is given up")
	u.want(t, "gp")
	u.wantFiles(t, "")
}

// leaveUnconfirmed sends a draft, and then tears a part. The first relay stores the message, and does not confirm it.
func (u uploading) leaveUnconfirmed(t *testing.T, d Draft) arrival {
	t.Helper()
	u.answerWith(func(q request) answer {
		return map[byte]answer{'w': proxyLimit, 'l': {status: -relayOff.status}}[q.kind]
	})
	wallettest.WantTemporary(t, u.send(t, d), true)
	u.tear(t, 0)
	u.answerAll(answer{})
	_, arrivals := u.take()
	return arrivals[0]
}

func TestATornUploadThatMayHaveArrivedKeepsItsBytes(t *testing.T) {
	u, d := newUploading(t, 2), album("hi", 3)
	fallback := u.relays[1]
	fallback.answerAll(relayOff)
	first := u.leaveUnconfirmed(t, d)
	fallback.take()

	u.answerAll(relayOff)
	fallback.answerAll(answer{})
	wallettest.WantTemporary(t, u.send(t, d), true)
	fallback.want(t, "g")
	u.take()

	u.answerAll(answer{})
	wallettest.WantError(t, u.send(t, d), "")
	if kinds, again := u.take(); kinds != "gl" || again[0].digest != first.digest {
		t.Errorf("the repeat has made the requests %q, or has changed the message; want \"gl\" with the same bytes", kinds)
	}
}

func TestATornUploadThatMayHaveArrivedIsNotSentAnewToARelayThatHasLostIt(t *testing.T) {
	u, d, next := newUploading(t, 1), album("hi", 3), album("next", 3)
	u.leaveUnconfirmed(t, d)
	u.lose()
	wallettest.WantError(t, u.send(t, d), "if it has not, send it with --again")
	wallettest.WantError(t, u.send(t, d), "if it has not, send it with --again")
	u.want(t, "gl"+"g")
	wallettest.WantError(t, u.send(t, next), "")
	u.want(t, "g"+"w", next)
}
