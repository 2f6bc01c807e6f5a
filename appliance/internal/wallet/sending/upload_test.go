package sending

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// album returns a draft with so many small files, each of which makes one part.
func album(text string, files int) Draft {
	return draftWith(text, slices.Repeat([]int{1000}, files)...)
}

// leaveUpload sends a draft through a proxy that refuses it whole, and to a relay that fails once it has so many parts.
func (u uploading) leaveUpload(t *testing.T, d Draft, parts int) {
	t.Helper()
	u.breakAfter(len(u.parts)+parts, relayOff)
	relay := u.answer
	u.answerWith(func(q request) answer {
		return map[byte]answer{'w': proxyLimit, 'p': relay(q), 'l': relayOff}[q.kind]
	})
	wallettest.WantTemporary(t, u.send(t, d), true)
	u.answerAll(answer{})
	u.take()
}

// makeLarge has the open letters in parts count as above MaxWholeBytes.
func (u uploading) makeLarge(t *testing.T) {
	u.edit(t, func(l *outbox.Letter) { l.Upload.Bytes = 20e6 })
}

func TestAnUploadGoesOnWhereItHasStopped(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 10)
	u.leaveUpload(t, d, 3)
	u.wantListed(t, "waiting", "3 kB of 10 kB uploaded; the recipient's relay")
	u.breakAfter(6, mailboxFull)
	u.read(t)
	u.want(t, "gpppp")
	u.wantListed(t, "waiting", "6 kB of 10 kB uploaded; the recipient's relay at "+u.url+" has no room")
	u.answerAll(answer{})
	wallettest.WantError(t, u.send(t, d), "")
	u.want(t, "gppppl", d)
	u.wantFiles(t)
}

func TestAFallbackGetsAllPartsAndThenGoesOn(t *testing.T) {
	u, d := newUploading(t, 2), album("hi", 5)
	fallback := u.relays[1]
	fallback.answerAll(proxyLimit)
	u.leaveUpload(t, d, 2)
	fallback.take()
	u.answerAll(relayOff)
	fallback.breakAfter(3, relayOff)
	u.read(t)
	u.answerAll(answer{})
	fallback.answerAll(answer{})
	u.read(t)
	u.want(t, "g")
	fallback.want(t, "gpppp"+"gppl", d)
}

func TestAWaitingUploadOutlastsAMissingOffer(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 3)
	u.leaveUpload(t, d, 1)
	u.makeLarge(t)
	u.answerAll(errorPage)
	wallettest.WantTemporary(t, u.sendWaiting(t), true)
	u.wantListed(t, "waiting", "(404 Not Found) may be from a proxy")
	wallettest.WantTemporary(t, u.send(t, d), true)
	via := u
	via.Via = deadRelay
	wallettest.WantError(t, via.send(t, d), "only without --via")
	u.answerAll(answer{})
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "gggppl", d)
}

func TestOldPartsAreSentAgainButOnlyOnceInATry(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 3)
	u.leaveUpload(t, d, 3)
	u.change(func() { u.offer = `{"uploadLimit":5242880,"room":1e9,"lifetime":1e-9}` })
	wallettest.WantSaid(t, u.read(t), errTooSlow.Error())
	u.want(t, "gp")

	u.change(func() { u.offer = roomyOffer })
	u.edit(t, func(l *outbox.Letter) {
		l.Upload.Progress[u.url] = outbox.Confirmed{Parts: 3, Since: time.Now().Add(-25 * time.Hour)}
	})
	clear(u.parts)
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "gpppl", d)
}

func TestAnUploadThatHasBegunHasNoLastTry(t *testing.T) {
	for _, state := range []outbox.State{outbox.Waiting, outbox.Started} {
		u, d := newUploading(t, 1), album("hi", 3)
		u.leaveUpload(t, d, 1)
		u.makeLarge(t)
		since := time.Now().Add(-outbox.TTL + time.Hour).Truncate(time.Second)
		u.edit(t, func(l *outbox.Letter) { l.State, l.Resumes, l.Since = state, false, since })
		u.answerAll(relayOff)
		wallettest.WantTemporary(t, u.send(t, d), true)
		if l := u.retrier().entries()[0]; !l.Since.Equal(since) {
			t.Errorf("after a repeat it waits since %v, want %v", l.Since, since)
		}
		u.edit(t, func(l *outbox.Letter) { l.State, l.Resumes, l.Since = state, false, since.Add(-2*time.Hour) })
		wallettest.WantSaid(t, u.read(t), "is given up")
		u.want(t, "g")
		u.wantFiles(t, "", ".parts")
	}
}

func TestAnUploadThatNeverBeganGetsItsLastTry(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 3)
	u.leaveUpload(t, d, 0)
	u.expire(t)
	u.wantListed(t, "expired", "it gets one more try")
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "gpppl", d)
}

func TestPartsThatTheRelayHasLostGoAgainButOnlyOnceInATry(t *testing.T) {
	for _, posted := range []int{1, 3} {
		u, d := newUploading(t, 1), album("hi", 3)
		u.leaveUpload(t, d, posted)
		u.lose()
		u.answerWith(func(q request) answer {
			if len(u.requests) == 5 {
				u.lose()
			}
			return answer{}
		})
		wallettest.WantSaid(t, u.read(t), transport.ErrPartsLost.Error())
		u.want(t, map[int]string{1: "gpppp", 3: "glppp"}[posted])
		u.answerAll(answer{})
		wallettest.WantError(t, u.sendWaiting(t), "")
		u.want(t, "gp"+"pppl", d)
	}
}

func TestAnUploadGoesOnAtARelayWithoutReceipts(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 3)
	u.isOld = true
	u.leaveUpload(t, d, 2)
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "gpl", d)
}

func TestAMessageThatIsGivenUpCanBeTriedAgainWithoutItsFiles(t *testing.T) {
	d := album("hi", 3)
	for name, tt := range map[string]struct {
		fail     func(uploading)
		requests string
	}{
		"parts after a week":    {func(u uploading) { u.leaveUpload(t, d, 2); u.expire(t) }, "gpppl"},
		"parts after a refusal": {func(u uploading) { u.leaveUpload(t, d, 2); u.answerAll(closed, 'p') }, "gpppl"},
		"a whole envelope":      {func(u uploading) { u.answerAll(relayOff); u.send(t, d); u.answerAll(closed) }, "w"},
	} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			tt.fail(u)
			id := u.retrier().entries()[0].ID[:shortIDLength]
			wallettest.WantSaid(t, u.read(t), "run: holdmail outbox --send "+id+" --mail")
			u.answerAll(answer{})
			wallettest.WantError(t, u.sendWaiting(t), "")
			u.wantListed(t, "given up", "outbox --send "+id)
			u.take()
			u.lose()

			wallettest.WantError(t, u.retrier().Revive([]string{id, "01234567"}), "no message has the id")
			wallettest.WantError(t, u.retrier().Revive([]string{id}), "")
			wallettest.WantError(t, u.sendWaiting(t), "")
			u.want(t, tt.requests, d)
			if copies, _ := sent.In(u.Mail).List(u.self(t), u.owner.DID()); len(copies) != 1 || copies[0].State != sent.Sent {
				t.Errorf("the copies are %+v, want one that is sent", copies)
			}
			wallettest.WantError(t, u.retrier().Revive([]string{id}), `is listed as "sent"`)
		})
	}
}

func TestThePartsOfAMessageThatIsGivenUpGoWithItsEntry(t *testing.T) {
	for _, end := range []func(uploading){
		func(u uploading) {
			command(t, func(ctx context.Context) error { return u.retrier().Cancel(ctx, []string{allGivenUp}) })
		},
		func(u uploading) {
			editAll(t, u.Mail, func(l *outbox.Letter) { l.Since = l.Since.Add(-outbox.TTL) })
			u.read(t)
		},
	} {
		u := newUploading(t, 1)
		u.leaveUpload(t, album("hi", 3), 2)
		u.expire(t)
		u.read(t)
		end(u)
		u.wantFiles(t)
	}
}

func TestWhichInterruptedMessagesTheOutboxFinishes(t *testing.T) {
	for name, tt := range map[string]struct {
		draft              Draft
		isKilled, noOutbox bool
		requests           string
	}{
		"a killed upload":           {album("hi", 3), true, false, "gpppl"},
		"a killed photo":            {draftWith("look", snapshotBytes), true, false, "w"},
		"a killed text":             {Draft{Text: "hi"}, true, false, ""},
		"an upload after Ctrl-C":    {album("hi", 3), false, false, ""},
		"a photo after Ctrl-C":      {draftWith("look", snapshotBytes), false, false, ""},
		"a kill without the outbox": {draftWith("look", photoBytes), true, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			u, atKill := newUploading(t, 1), t.TempDir()
			u.NoOutbox = tt.noOutbox
			command(t, func(ctx context.Context) error {
				ctx, interrupt := context.WithCancel(ctx)
				defer interrupt()
				u.answerWith(func(q request) answer {
					if q.kind == 'g' || q.kind == 'w' && len(tt.draft.files) > 1 {
						return map[byte]answer{'w': proxyLimit}[q.kind]
					}
					copyFolder(t, u.Mail, atKill)
					interrupt()
					return relayOff
				})
				return u.sendDraft(ctx, tt.draft)
			})
			if tt.isKilled {
				u.Mail = atKill
			}
			u.answerAll(answer{})
			u.take()
			wallettest.WantError(t, u.sendWaiting(t), "")
			u.want(t, tt.requests, map[bool][]Draft{true: {tt.draft}}[tt.requests != ""]...)
			u.wantListed(t, map[bool]string{true: "sent", false: "interrupted"}[tt.requests != ""], "")
		})
	}
}

func TestWhichPausesOutboxSendObserves(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 60)
	u.leaveUpload(t, d, 59)
	u.answerAll(mailboxFull, 'p')
	u.read(t)
	u.answerAll(answer{})
	wallettest.WantSaid(t, u.read(t), "the next try is after")
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "gp"+"gpl", d)

	u.answerAll(mailboxFull)
	wallettest.WantTemporary(t, u.send(t, d), true)
	u.answerAll(answer{})
	wallettest.WantTemporary(t, u.sendWaiting(t), true)
	u.want(t, "w")
	atTerminal := u.retrier()
	atTerminal.Attended = true
	_, err := command(t, atTerminal.SendWaiting)
	wallettest.WantError(t, err, "")
	u.want(t, "w", d)
}

func TestOnlyCommandsForThatUploadLargeFiles(t *testing.T) {
	u, video, text := newUploading(t, 1), album("video", 9), Draft{Text: "hi"}
	u.leaveUpload(t, video, 1)
	u.makeLarge(t)
	wallettest.WantSaid(t, u.read(t), "to upload them, run: holdmail outbox --send --mail")
	wallettest.WantError(t, u.send(t, text), "")
	said, err := command(t, func(ctx context.Context) error { // the inbox uploads them itself
		s, _ := u.writer().Prepare(ctx, "", contacts.Contact{DID: u.owner.DID()}, text)
		_, err := s.Submit(ctx)
		return err
	})
	wallettest.WantError(t, err, "")
	if strings.Contains(said, "--send") {
		t.Errorf("a submission says %q, want no advice to upload", said)
	}
	u.want(t, "tt", text, text)
	follower := album("must follow", 9)
	wallettest.WantError(t, u.send(t, follower), "")
	u.want(t, "gpppppppplw", video, follower)
}

// stall holds the post of the next part until release is called.
func (u uploading) stall(t *testing.T) (stalled <-chan struct{}, release func()) {
	reached, released := make(chan struct{}), make(chan struct{})
	release = sync.OnceFunc(func() { close(released) })
	t.Cleanup(release)
	reach := sync.OnceFunc(func() { close(reached) })
	u.answerWith(func(q request) answer {
		if q.kind == 'p' {
			reach()
			<-released
		}
		return answer{}
	})
	return reached, release
}

func TestAWaitingTextOvertakesARunningUpload(t *testing.T) {
	u, video, text := newUploading(t, 1), album("video", 9), Draft{Text: "hi"}
	u.leaveUpload(t, video, 1)
	u.makeLarge(t)
	stalled, release := u.stall(t)
	_, err := command(t, func(ctx context.Context) error {
		var meanwhile sync.WaitGroup
		defer meanwhile.Wait()
		meanwhile.Go(func() {
			defer release()
			<-stalled
			u.Text = &text.Text
			leave(t, u.Send)
			for end := time.Now().Add(time.Minute); !strings.Contains(string(statesIn(u.retrier())), "sent") && time.Now().Before(end); {
				time.Sleep(10 * time.Millisecond)
			}
		})
		return u.retrier().SendWaiting(ctx)
	})
	wallettest.WantError(t, err, "")
	u.want(t, "gptpppppppl", text, video)
}

func TestAStalledUploadShowsWhatIsConfirmed(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 3)
	u.leaveUpload(t, d, 1)
	isShown := func() bool { return u.retrier().entries()[0].Upload.Progress[u.url].Parts == len(u.parts) }
	u.answerWith(func(q request) answer {
		if len(u.parts) >= 2 { // the posts of the last part and of the letter stall
			for end := time.Now().Add(30 * time.Second); !isShown() && time.Now().Before(end); {
				time.Sleep(20 * time.Millisecond)
			}
			u.wantListed(t, "sending", fmt.Sprintf("%d kB of 3 kB", len(u.parts)))
		}
		return answer{}
	})
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "gppl", d)
}

func (u uploading) self(t *testing.T) did.ID { return user{u.LetterFlags}.self(t).DID() }

func TestWithoutTheOutboxOnlyARepeatGoesOn(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 3)
	u.NoOutbox = true
	u.leaveUpload(t, d, 1)
	wallettest.WantSaid(t, u.read(t), "")
	wallettest.WantError(t, u.sendWaiting(t), "")
	wallettest.WantError(t, u.send(t, d), "")
	u.want(t, "gppl", d)

	u.Again = true
	u.answerWith(func(q request) answer {
		if q.kind == 'p' && len(u.retrier().entries()) > 0 {
			t.Error("a kill would leave a letter")
		}
		return map[byte]answer{'w': proxyLimit, 'l': relayOff}[q.kind]
	})
	wallettest.WantTemporary(t, u.send(t, d), true)
	u.wantFiles(t)
}

func TestAFileThatChangesLeavesNothing(t *testing.T) {
	u, d, readings := newUploading(t, 1), Draft{}, 0
	d.AttachReader("a", MaxWholeBytes+1, func() (io.ReadCloser, error) {
		readings++
		return io.NopCloser(strings.NewReader(strings.Repeat("x", (MaxWholeBytes+1)/readings/readings/readings))), nil
	})
	wallettest.WantError(t, u.send(t, d), "has changed")
	u.want(t, "g")
	u.wantFiles(t)
}

func TestASubmissionLeavesItsPartsToFollow(t *testing.T) {
	u, photo, opened := newUploading(t, 1), draftWith("look", photoBytes), 0
	d := Draft{Text: photo.Text}
	d.AttachReader("0.jpg", photoBytes, func() (io.ReadCloser, error) {
		opened++
		return io.NopCloser(strings.NewReader(string(photo.files[0].content))), nil
	})
	s, err := u.writer().Prepare(t.Context(), "", contacts.Contact{DID: u.owner.DID()}, d)
	if err != nil || opened != 0 {
		t.Fatalf("Prepare has opened %d files, and returns %v; want none", opened, err)
	}
	if state, err := s.Submit(t.Context()); state != sent.Waiting || err != nil || opened != 1 {
		t.Errorf("Submit has opened %d files, and returns %s, %v; want one, and a letter that waits", opened, state, err)
	}
	u.want(t, "g")

	older := entry{ID: "older", Size: photoBytes, NextTry: time.Now().Add(time.Hour)}
	q := append(queue{older}, u.retrier().entries()...)
	plan := schedule{letters: []string{older.ID}, due: time.Now().Add(time.Minute)}
	if plan.update(q); !plan.isDue(time.Now()) || !q[0].NextTry.IsZero() {
		t.Error("the new letter waits for the pause of an older one")
	}
	u.read(t)
	u.want(t, "gppppppl", photo)
}

func TestTheRateLimitCostsAnUploadNoPause(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 40)
	u.leaveUpload(t, d, 38)
	u.answerAll(rateLimited, 'p')
	u.read(t)
	u.answerAll(answer{})
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "gp"+"gppl", d)
}

func TestHowLongAnEnvelopeOfAnUploadIsRepeated(t *testing.T) {
	limited, off := cli.Temporary(transport.Failure{RateLimited: true}), cli.Temporary(errors.New("off"))
	for _, tt := range []struct {
		name       string
		isPatient  bool
		retry      time.Duration
		err        error
		failures   int32
		posts      int32
		took, last time.Duration
	}{
		{"the rate limit", true, 0, limited, 3, 4, 4*time.Minute + 45*time.Second, time.Minute},
		{"a rate limit without an end", true, 0, limited, 1000, 41, 41*time.Minute + maxRateLimitWait, time.Minute},
		{"a command that has other work", false, 0, limited, 3, 1, time.Minute, time.Minute},
		{"--retry after a slow post", false, 10 * time.Second, off, 1, 2, 2*time.Minute + time.Second, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &parcel{retry: tt.retry}
			p.Pause = func(ctx context.Context, d time.Duration, _ error) error { return times.Sleep(ctx, d) }
			u := uploader{parcel: p, isPatient: tt.isPatient, Upload: &outbox.Upload{Parts: []outbox.Part{{Size: 1}}}}
			u.task = notice.Func(notice.Print).Begin("sending", 1)
			defer u.task.End()
			var posts atomic.Int32
			start := time.Now()
			got := u.patiently(t.Context(), new(relay), func() error {
				if time.Sleep(time.Minute); posts.Add(1) > tt.failures {
					return nil
				}
				return tt.err
			})
			if posts.Load() != tt.posts || time.Since(start) != tt.took || got.delay != tt.last || (got.err == nil) != (tt.posts > tt.failures) {
				t.Errorf("%s: %d posts in %v, and a delay of %v; want %d in %v, and %v", tt.name, posts.Load(), time.Since(start), got.delay, tt.posts, tt.took, tt.last)
			}
		})
	}
}

func TestATextDoesNotOvertakeAPhotoInParts(t *testing.T) {
	u, photo, text := newUploading(t, 1), draftWith("look", snapshotBytes), Draft{Text: "that was Ben"}
	u.offer = rawOffer
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, photo), true)
	wallettest.WantTemporary(t, u.send(t, text), true)
	u.answerAll(answer{})
	u.take()
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "gpplt", photo, text)
}

func TestAPhotoInPartsDoesNotWaitForTheRateLimit(t *testing.T) {
	u := newUploading(t, 1)
	u.offer = rawOffer
	u.answerAll(rateLimited, 'p')
	wallettest.WantTemporary(t, u.send(t, draftWith("look", snapshotBytes)), true)
	u.want(t, "gp")
}
