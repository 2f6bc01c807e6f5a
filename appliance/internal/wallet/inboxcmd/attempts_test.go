package inboxcmd

import (
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func (o *owner) end(token string) sent.State {
	return wallettest.Ask[outcome](o.t, o.page, "end", token).State
}

func (o *owner) outboxFiles(pattern string) int {
	found, _ := filepath.Glob(filepath.Join(string(o.mail), "outbox", pattern))
	return len(found)
}

func TestAnEndedAttemptSendsNothingAfterwards(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	token := wallettest.Ask[ticket](t, o.page, "prepare", draft{Contact: "ben", Text: "ok"}).Token
	want(t, "end", o.end(token), sent.NotSent)
	want(t, "a late submit", o.submit(token, nil).State, sent.NotSent)
	want(t, "another token", [2]sent.State{o.end("other"), o.submit("other", nil).State}, [2]sent.State{sent.Unknown, sent.Unknown})
	want(t, "messages", len(ben.got), 0)
}

func TestOldAttemptsAreForgottenAndSendNothingAgain(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	ben.hasForm.Store(true)
	prepare := func(files ...draftFile) string {
		return wallettest.Ask[ticket](t, o.page, "prepare", draft{Contact: "ben", Text: "ok", Files: files}).Token
	}
	done, unused := prepare(), prepare()
	want(t, "the first submit", o.submit(done, nil).State, sent.Sent)
	running := prepare(draftFile{"a", 20e6, 0})
	body, files := io.Pipe()
	defer files.Close()
	go o.submit(running, body)
	files.Write(make([]byte, 1e6))
	await(t, "the first part", func() bool { return o.outboxFiles("*.parts") == 1 })

	for range maxAttempts - 3 {
		prepare()
	}
	want(t, "a repeat at the limit", o.submit(done, nil).State, sent.Sent)
	for range 3 {
		prepare()
	}
	for token, state := range map[string]sent.State{done: sent.Sent, unused: sent.Unknown} { // the first has a copy
		want(t, "a forgotten token", [2]sent.State{o.submit(token, nil).State, o.end(token)}, [2]sent.State{state, state})
	}
	want(t, "the end of the attempt that was running", o.end(running), sent.NotSent)
	want(t, "messages", len(ben.got), 1)
}

func TestADraftIsRefusedBeforeAnyFileMoves(t *testing.T) {
	o := newOwner(t)
	o.meet("ben").hasForm.Store(true)
	for reason, files := range map[string][]draftFile{
		"it has 56 MB, and the limit is 55 MB": {{"a", 56e6, 0}},
		"no relay takes more than 500 MB":      {{"a", math.MaxUint, 0}, {"b", math.MaxUint, 0}},
		"attach their folder instead":          make([]draftFile, 1001),
	} {
		got := wallettest.Ask[ticket](t, o.page, "prepare", draft{Contact: "ben", Files: files})
		if !strings.HasSuffix(got.Refusal, reason) {
			t.Errorf("the refusal is %q, want %q at its end", got.Refusal, reason)
		}
		want(t, "token", o.awaitNotice(got.Refusal).Token, got.Token)
	}
}

func TestAnInterruptedTransferLeavesNothing(t *testing.T) {
	for name, interrupt := range map[string]func(o *owner, token string, files *io.PipeWriter){
		"end":          func(o *owner, token string, _ *io.PipeWriter) { o.end(token) },
		"broken":       func(_ *owner, _ string, files *io.PipeWriter) { files.CloseWithError(os.ErrClosed) },
		"a short body": func(_ *owner, _ string, files *io.PipeWriter) { files.Close() },
	} {
		check := func(t *testing.T, d draft) {
			o := newOwner(t)
			ben := o.meet("ben")
			ben.hasForm.Store(true)
			token := wallettest.Ask[ticket](t, o.page, "prepare", d).Token
			body, files := io.Pipe()
			defer files.Close()
			go o.submit(token, body)
			files.Write(make([]byte, 1e6))
			await(t, "the first part", func() bool { return o.outboxFiles("*.parts") == 1 })
			interrupt(o, token, files)
			o.awaitNotice("your message to ben was not sent: " + errInterrupted.Error())
			want(t, "outcome", o.end(token), sent.NotSent)
			want(t, "files and messages", [2]int{o.outboxFiles("*"), len(ben.got)}, [2]int{})
			want(t, "turns", o.turns(ben.DID(), 9), "")
		}
		t.Run(name+" of a file", func(t *testing.T) { check(t, draft{Contact: "ben", Files: []draftFile{{"a", 20e6, 0}}}) })
		t.Run(name+" of a folder", func(t *testing.T) {
			check(t, draft{Contact: "ben", Folders: []draftFolder{{Name: "f", Entries: []draftEntry{{Path: "a", Bytes: 20e6}}}}})
		})
	}
}

func TestAMessageInPartsIsUploadedAfterItsSend(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	ben := o.meet("ben")
	ben.hasForm.Store(true)
	ben.status.Store(http.StatusServiceUnavailable)
	want(t, "state", o.send(draft{Contact: "ben", Text: "look"}, strings.Repeat("x", 3e6), "y"), sent.Waiting)
	own := o.conversation(conversationQuery{With: ben.DID(), Count: 9}).Turns[0].Own
	want(t, "upload", fmt.Sprint(own.Upload), "&{0 3000005}")
	ben.status.Store(http.StatusAccepted)
	await(t, "the upload", func() bool { return o.turns(ben.DID(), 9) == "look:sent" })
	want(t, "envelopes", len(ben.got), 7)
}

func TestWithoutTheOutboxThePartsGoWithinSend(t *testing.T) {
	t.Setenv("HOLDMAIL_SEND_NO_OUTBOX", "on")
	o := newOwner(t)
	ben := o.meet("ben")
	ben.hasForm.Store(true)
	want(t, "state", o.send(draft{Contact: "ben"}, strings.Repeat("x", 3e6)), sent.Sent)
	want(t, "envelopes", len(ben.got), 7)
}

func TestEachTokenIsSentOnceWithAllItsFiles(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	d := draft{Contact: "ben", Files: []draftFile{{"a", 1, 0}, {"c", 1, 0}}}
	first, second := wallettest.Ask[ticket](t, o.page, "prepare", d), wallettest.Ask[ticket](t, o.page, "prepare", d)
	for _, token := range []string{first.Token, first.Token, second.Token} {
		want(t, "state", o.submit(token, strings.NewReader("bd")).State, sent.Sent)
	}
	want(t, "messages", len(ben.got), 2)
	want(t, "second file", string((<-ben.got).Attachments[1].Content), "d")
}

func TestStopEndsASendToARelayThatHangs(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	ben := o.meet("ben")
	ben.hangs.Store(true)
	token := wallettest.Ask[ticket](t, o.page, "prepare", draft{Contact: "ben", Text: "ok"}).Token
	go o.submit(token, nil)
	<-ben.got
	want(t, "outcome", wallettest.Ask[outcome](t, o.page, "stop", token).State, sent.Unknown)
	want(t, "outbox", o.waiting(), "")
	want(t, "turns", o.turns(ben.DID(), 9), "ok:given up")
}
