package sending

import (
	"context"
	"os"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// cancelDuring runs a command. Once that posts a part, it calls look, and cancels all letters.
func (u uploading) cancelDuring(t *testing.T, run func(context.Context) error, look func()) error {
	stalled, _ := u.stall(t)
	_, err := command(t, func(ctx context.Context) error {
		var meanwhile sync.WaitGroup
		defer meanwhile.Wait()
		meanwhile.Go(func() {
			<-stalled
			look()
			wallettest.WantError(t, u.retrier().Cancel(ctx, []string{"all"}), "")
		})
		return run(ctx)
	})
	return err
}

// stopAtFirstRequest begins to cancel the only letter when the relay gets a request, which then has the given answer. The
// cancellation dies with the test, or when die is called.
func (u uploading) stopAtFirstRequest(t *testing.T, first answer) (die func()) {
	var once sync.Once
	ends := make(chan func(), 1)
	u.answerWith(func(request) (given answer) {
		once.Do(func() {
			e := u.retrier().entries()[0]
			ends <- e.box.Stop(e.ID)
			given = first
		})
		return given
	})
	die = func() {
		if len(ends) > 0 {
			(<-ends)()
		}
	}
	t.Cleanup(die)
	return die
}

func (u uploading) wantCancelledCopy(t *testing.T) {
	t.Helper()
	if copies, _ := sent.In(u.Mail).List(u.self(t), u.owner.DID()); len(copies) != 1 || copies[0].State != sent.Cancelled {
		t.Errorf("the copies are %+v, want one that is cancelled", copies)
	}
}

func TestACancellationStopsARunningUpload(t *testing.T) {
	for name, want := range map[string]string{"send": "the message has been cancelled", "outbox --send": ""} {
		t.Run(name, func(t *testing.T) {
			u, d := newUploading(t, 1), album("hi", 3)
			u.leaveUpload(t, d, 1)
			err := u.cancelDuring(t, func(ctx context.Context) error {
				if name == "send" {
					return u.sendDraft(ctx, d)
				}
				return u.retrier().SendWaiting(ctx)
			}, func() { u.wantListed(t, "sending", "1 kB of 3 kB uploaded") })
			wallettest.WantError(t, err, want)
			wallettest.WantTemporary(t, err, false)
			u.want(t, "gp")
			u.wantFiles(t)
			u.wantCancelledCopy(t)
		})
	}
}

func TestALetterThatIsReportedAsCancelledStaysUnsentIfItsCancellationDies(t *testing.T) {
	for name, d := range map[string]Draft{"text": {Text: "hi"}, "parts": album("hi", 3)} {
		for _, holder := range []string{"send", "read"} {
			t.Run(name+" "+holder, func(t *testing.T) {
				u := newUploading(t, 1)
				if name == "parts" {
					u.leaveUpload(t, d, 1)
				} else {
					u.answerAll(relayOff)
					wallettest.WantTemporary(t, u.send(t, d), true)
				}
				u.Retry = 60
				die := u.stopAtFirstRequest(t, relayOff)
				if holder == "send" {
					wallettest.WantError(t, u.send(t, d), "the message has been cancelled")
				} else {
					wallettest.WantSaid(t, u.read(t), "has been cancelled")
				}
				die()
				u.take()

				wallettest.WantError(t, u.sendWaiting(t), "")
				u.want(t, "")
				u.wantCancelledCopy(t)
				wallettest.WantError(t, u.send(t, d), "")
				wallettest.WantError(t, u.sendWaiting(t), "")
				if _, arrivals := u.take(); len(arrivals) != 1 {
					t.Errorf("the message that is sent anew arrives %d times", len(arrivals))
				}
			})
		}
	}
}

func TestAnUploadIsGivenUpIfItsCancellationDiesUnseen(t *testing.T) {
	u := newUploading(t, 1)
	u.leaveUpload(t, album("hi", 3), 1)
	e := u.retrier().entries()[0]
	e.box.Stop(e.ID)()
	wallettest.WantSaid(t, u.read(t), "is given up")
	u.want(t, "")
	u.wantFiles(t, "")
}

func TestACancelledUploadDoesNotLetTheNextLetterGo(t *testing.T) {
	u := newUploading(t, 1)
	u.leaveUpload(t, album("hi", 3), 1)
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, Draft{Text: "next"}), true)
	u.take()
	wallettest.WantError(t, u.cancelDuring(t, u.retrier().SendWaiting, func() {}), "")
	u.want(t, "gp")
	u.wantFiles(t)
}

func TestACancelledPhotoDoesNotGoWholeToAnotherRelay(t *testing.T) {
	u, photo := newUploading(t, 2), draftWith("look", snapshotBytes)
	other := u.relays[0]
	for _, f := range u.relays {
		f.offer = rawOffer
		f.answerAll(mailboxFull, 'p')
	}
	wallettest.WantTemporary(t, u.send(t, photo), true)
	other.answerAll(answer{})
	other.change(func() { other.offer = roomyOffer }) // it refuses the raw parts, and would take one envelope
	other.take()

	u.formRelay = u.relays[1]
	err := u.cancelDuring(t, func(ctx context.Context) error { return u.sendDraft(ctx, photo) }, func() {})
	wallettest.WantError(t, err, "the message has been cancelled")
	other.want(t, "g")
	u.wantFiles(t)
}

func TestADraftThatIsCancelledBeforeItHasPartsIsNotUploaded(t *testing.T) {
	u := newUploading(t, 1)
	u.offer = rawOffer
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, draftWith("look", snapshotBytes)), true)
	u.take()
	u.stopAtFirstRequest(t, answer{})
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "g")
}

func TestACancelledTextIsNotRetried(t *testing.T) {
	u := newUploading(t, 1)
	u.Retry = 60
	u.stopAtFirstRequest(t, relayOff)
	wallettest.WantError(t, u.send(t, Draft{Text: "hi"}), "the message has been cancelled")
	u.want(t, "t")
}

func TestATextThatFailsWhileItIsCancelledDoesNotCountAsWaiting(t *testing.T) {
	u := newUploading(t, 1)
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, Draft{Text: "hi"}), true)
	u.stopAtFirstRequest(t, relayOff)
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.wantCancelledCopy(t)
}

func TestTheMarkOfAKilledCancellationGoesWithItsLetter(t *testing.T) {
	u := newUploading(t, 1)
	u.leaveUpload(t, album("hi", 3), 1)
	e := u.retrier().entries()[0]
	wallettest.WantError(t, os.WriteFile(e.box.Files(e.ID)[0]+".stop.lock", nil, 0o600), "")
	_, err := command(t, func(ctx context.Context) error { return u.retrier().Cancel(ctx, []string{"all"}) })
	wallettest.WantError(t, err, "")
	u.wantFiles(t)
}
