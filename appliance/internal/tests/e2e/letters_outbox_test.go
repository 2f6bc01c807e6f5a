package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// friends are Ann, who writes, and Bob, whose relay is behind a door.
type friends struct {
	ann, bob *penPal
	relay    *relay
	door     *door
}

func newFriends(t *testing.T) friends {
	t.Helper()
	r := startRelay(t)
	d := newDoor(t, r.URL, httptest.NewServer)
	f := friends{ann: newPenPal(t).at(t, r.URL), bob: newPenPal(t).at(t, d.URL), relay: r, door: d}
	f.ann.must(t, "contact", "add", "bob", string(f.bob.DID))
	return f
}

func toBob(text string, flags ...string) []string {
	return append([]string{"send", "bob", text, "--retry", "0"}, flags...)
}

// leave puts letters for Bob into Ann's outbox, and opens his door again.
func (f friends) leave(t *testing.T, texts ...string) {
	t.Helper()
	f.door.set(doorOff)
	for _, text := range texts {
		f.ann.says(t, 75, toBob(text), "waits in the outbox for seven days")
	}
	f.door.set(doorOpen)
}

func (f friends) wantQuiet(t *testing.T) {
	t.Helper()
	if said := f.ann.says(t, 0, []string{"read", "--json"}); said != "" {
		t.Errorf("read says %q, want no news", said)
	}
}

func TestLettersForAFriendWhoIsOffArriveLaterInTheirOrder(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	f.leave(t, "first secret", "second secret")
	for _, file := range f.ann.letters(t) {
		if saved, err := os.ReadFile(file); err != nil || bytes.Contains(saved, []byte("secret")) {
			t.Errorf("%s has the text, or cannot be read: %v", file, err)
		}
	}
	before := f.door.posts.Load()
	f.ann.says(t, 0, []string{"read", "--offline"}, "2 messages to bob wait")
	f.door.set(doorOff)
	f.ann.says(t, 0, []string{"read"}, "2 messages to bob wait", "502")
	if tries := f.door.posts.Load() - before; tries != 1 {
		t.Errorf("the two reads have tried %d times, want once", tries)
	}

	f.door.set(doorOpen)
	stdout, stderr, code := outcomeOf(t, f.ann.command(toBob("third")...))
	if code != 0 || stdout != "sent to bob\n" || strings.Count(stderr, "to bob has been sent from the outbox") != 2 {
		t.Errorf("send exits with %d, prints %q and says %q", code, stdout, stderr)
	}
	if l := f.bob.reads(t, "first secret,second secret,third")[0]; l.From != f.ann.DID {
		t.Errorf("the sender is %q", l.From)
	}
	f.wantQuiet(t)
}

func TestEachAlarmArrivesAndARetryOnlyOnce(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	f.leave(t, "alarm", "all clear", "alarm")
	f.door.set(doorOff)
	f.ann.says(t, 75, toBob("alarm"), "still waits")
	f.door.set(doorOpen)
	f.ann.must(t, "outbox", "--send")
	f.bob.reads(t, "alarm,all clear,alarm")
	f.ann.must(t, toBob("alarm")...)
	f.bob.reads(t, "alarm")
	f.ann.age(t, 25*time.Hour)
	f.wantQuiet(t)
	if left := f.ann.letters(t); len(left) != 0 {
		t.Errorf("the outbox still has %q", left)
	}
}

func TestAnInterruptedLetterGoesOnlyWhenItsCommandIsRepeated(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGHUP, syscall.SIGKILL} {
		for state, early := range map[doorState]string{doorStalls: "x", doorBlocked: ""} {
			f.door.set(state)
			said := f.ann.interrupted(t, f.door, signal, toBob("x")...)
			if signal == syscall.SIGINT && !strings.Contains(said, "repeat the command") {
				t.Errorf("after Ctrl-C, send says %q", said)
			}
			f.door.set(doorOpen)
			f.ann.says(t, 0, []string{"read"}, "to bob was interrupted", "holdmail outbox --cancel")
			f.bob.reads(t, early)
			f.ann.says(t, 0, toBob("x"), "a retry of an earlier message")
			f.bob.reads(t, strings.TrimPrefix("x", early))
		}
	}
	f.wantQuiet(t)
}

func TestALetterWhoseConfirmationCannotBePrintedIsShownOnce(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	send := f.ann.command(toBob("x")...)
	send.Stdout = full
	if _, stderr, code := outcomeOf(t, send); code != 1 {
		t.Fatalf("send exits with %d: %s", code, stderr)
	}
	f.ann.must(t, toBob("x")...)
	f.bob.reads(t, "x")
}

func TestALetterIsGivenUpAfterSevenDaysOrARefusal(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	f.leave(t, "old")
	f.ann.age(t, 7*24*time.Hour-time.Hour)
	f.leave(t, "refused")
	f.ann.age(t, 2*time.Hour)
	for _, try := range []struct {
		door doorState
		says string
	}{{doorOff, "it has waited for seven days, and its last try has failed"}, {doorRefuses, "refused the message (403"}} {
		f.door.set(try.door)
		if said := f.ann.says(t, 0, []string{"read"}, try.says); strings.Count(said, "to bob is given up") != 1 {
			t.Errorf("read says %q, want one letter given up", said)
		}
	}
	f.door.set(doorOpen)
	f.wantQuiet(t)
	f.bob.reads(t, "")
	list := f.ann.must(t, "outbox")
	if strings.Count(list, "given up") != 2 {
		t.Errorf("outbox prints %q, want both letters", list)
	}
	_, advice, _ := strings.Cut(strings.Split(list, "\n")[1], "run: holdmail ")
	f.ann.must(t, strings.Fields(advice)...)
	f.bob.reads(t, "old")
	f.ann.age(t, 8*24*time.Hour)
	f.wantQuiet(t)
	if left := f.ann.letters(t); len(left) != 0 {
		t.Errorf("the outbox still has %q", left)
	}
}

func TestAnOldLetterGetsOneMoreTry(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	f.leave(t, "old")
	f.ann.age(t, 30*24*time.Hour)
	if list := f.ann.must(t, "outbox"); !strings.Contains(list, "it gets one more try") {
		t.Errorf("outbox prints %q, want that the letter gets one more try", list)
	}
	f.ann.must(t, "read")
	f.bob.reads(t, "old")
}

func TestOutboxListsAndCancels(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	f.ann.says(t, 0, []string{"outbox"}, "the outbox is empty")
	f.leave(t, "regret", "keep")
	lines := strings.Split(f.ann.must(t, "outbox"), "\n")
	if len(lines) != 4 || !strings.Contains(lines[1], "waiting") || !strings.Contains(lines[1], "bob") || !strings.Contains(lines[1], "502") {
		t.Fatalf("outbox prints %q", lines)
	}
	regret, keep := strings.Fields(lines[1])[0], strings.Fields(lines[2])[0]
	f.ann.fails(t, 1, "no message has the id", "outbox", "--cancel", keep, "--cancel", "1")
	f.ann.fails(t, 1, "no such file", "outbox", "--identity", "typo.json")
	f.ann.must(t, "outbox", "--cancel", regret)
	f.ann.must(t, "read")
	f.ann.fails(t, 1, "cannot be cancelled: it was sent", "outbox", "--cancel", keep)

	f.leave(t, "a", "b")
	damaged := f.ann.path("identity.mail/outbox/" + strings.Repeat("ab", 32))
	if err := os.WriteFile(damaged, []byte("{\x1b"), 0o600); err != nil {
		t.Fatal(err)
	}
	f.ann.says(t, 0, []string{"read", "--offline"}, "is damaged", "--cancel abababab", "2 messages to bob wait")
	if printed := f.ann.must(t, "outbox", "--cancel", "all"); strings.Count(printed, "cancelled") != 3 {
		t.Errorf("outbox prints %q, want three letters", printed)
	}
	f.wantQuiet(t)
	f.bob.reads(t, "keep")
}

func TestALetterKeepsItsWay(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	f.ann.must(t, "identity", "relays", "https://relay.example") // Bob is no neighbour of that relay
	f.door.set(doorOff)
	f.ann.says(t, 75, toBob("masked", "--anonymous", "--private"))
	f.door.set(doorOpen)
	f.ann.says(t, 0, []string{"read", "--relay", f.relay.URL}, "has been sent")
	if l := f.bob.reads(t, "masked")[0]; l.Proved || l.Claimed != "" {
		t.Errorf("the letter names its sender: %+v", l)
	}

	var delivered atomic.Int32
	via := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		delivered.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer via.Close()
	f.ann.says(t, 75, toBob("by my relay", "--via", via.URL, "--private"))
	before := delivered.Load()
	f.ann.says(t, 0, []string{"read", "--relay", f.relay.URL}, "waits in the outbox", "your relay at "+via.URL)
	if delivered.Load() == before {
		t.Error("the second try has not called the relay of --via")
	}
	f.bob.reads(t, "")
}

func TestALetterGoesThroughItsOwnProxyOnly(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	socks, names := startSOCKS(t, strings.TrimPrefix(f.door.URL, "http://"))
	other, otherNames := startSOCKS(t, strings.TrimPrefix(f.door.URL, "http://"))
	hidden := newPenPal(t).at(t, unservedOnionName)
	f.door.set(doorOff)
	f.ann.says(t, 75, []string{"send", string(hidden.DID), "hidden", "--anonymous", "--socks", socks, "--retry", "0"})
	for len(names) > 0 {
		<-names
	}
	f.door.set(doorOpen)
	f.ann.says(t, 0, []string{"read", "--socks", other}, "has been sent")
	if len(names) == 0 || len(otherNames) != 0 {
		t.Errorf("the letter's proxy had %d calls and that of read %d, want only the first", len(names), len(otherNames))
	}
	hidden.reads(t, "hidden", "--relay", f.relay.URL)
}

func TestALetterWaitsForTheLookupOfItsRecipient(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	var document atomic.Value
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if document.Load() == nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"didDocument":%s}`, document.Load())
	}))
	defer node.Close()
	received := make(chan []byte, 10)
	var off atomic.Bool
	theirs := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if off.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		body, _ := io.ReadAll(req.Body)
		received <- body
		w.WriteHeader(http.StatusAccepted)
	}))
	defer theirs.Close()
	publish := func(owner *penPal) didcrypt.Secret {
		key := didcrypt.Secret{KeyID: "did:cid:carl#x", Key: owner.secret(t).Key}
		document.Store(documentOf("did:cid:carl", json.RawMessage("{}"), key, theirs.URL+"/didcomm"))
		return key
	}
	menu := filepath.Join(t.TempDir(), "menu.txt")
	if err := os.WriteFile(menu, []byte("soup"), 0o600); err != nil {
		t.Fatal(err)
	}
	send := []string{"send", "did:cid:carl", "a secret", "--attach", menu, "--gatekeeper", node.URL, "--retry", "0"}
	newPenPal(t).fails(t, 75, "cannot wait in the outbox", append(send, "--anonymous")...)
	f.ann.fails(t, 75, "waits in the outbox", send...)
	if saved, err := os.ReadFile(f.ann.letters(t)[0]); err != nil || bytes.Contains(saved, []byte("secret")) {
		t.Errorf("the outbox has the text, or cannot be read: %v", err)
	}
	key := publish(f.bob)
	f.ann.says(t, 0, []string{"read"}, "has been sent")
	opened, err := didcrypt.Open(<-received, []didcrypt.Secret{key}, did.ID.Party)
	if text, _ := opened.Message.Text(); err != nil || text != "a secret" || opened.Sender != f.ann.DID || string(opened.Message.Attachments[0].Content) != "soup" {
		t.Errorf("Carl gets %+v, %v", opened, err)
	}

	off.Store(true)
	send[2] = "for the old key"
	f.ann.says(t, 75, send)
	off.Store(false)
	publish(f.ann)
	f.ann.says(t, 0, []string{"read"}, "is given up", "changed their keys")
	if len(received) != 0 {
		t.Error("a letter that nobody can open was sent")
	}
}

func TestTheLettersOfAReplacedIdentityStillGo(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	old := f.ann.DID
	f.leave(t, "left", "repeated")
	f.ann.says(t, 0, []string{"identity", "new", "--relay", f.relay.URL, "--replace"}, "holdmail outbox --identity "+f.ann.path("identity-old-1.json"))
	f.door.set(doorOff)
	f.ann.says(t, 75, toBob("repeated"), "still waits in the outbox")
	f.door.set(doorOpen)
	f.ann.says(t, 0, toBob("repeated"), "has been sent", "a retry of an earlier message")
	for _, l := range f.bob.reads(t, "left,repeated") {
		if l.From != old {
			t.Errorf("the sender is %q, want %q", l.From, old)
		}
	}
}

func TestMyRelayStandsInForTorOnlyIfItDidAtFirst(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	var asked atomic.Int32
	own := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer own.Close()
	tor, _ := startSOCKS(t, strings.TrimPrefix(f.door.URL, "http://"))
	noTor, hidden := "127.0.0.1:"+porttest.Reserved(t), newPenPal(t).at(t, unservedOnionName)
	f.door.set(doorOff)
	for first, wantAsked := range map[string]bool{tor: false, noTor: true} {
		ann := newPenPal(t).at(t, own.URL)
		ann.env = append(ann.env, "ARCHON_DIDCOMM_TOR_PROXY="+first)
		ann.says(t, 75, []string{"send", string(hidden.DID), "x", "--retry", "0"}, "waits in the outbox")
		ann.env = append(ann.env, "ARCHON_DIDCOMM_TOR_PROXY="+noTor)
		asked.Store(0)
		ann.says(t, 0, []string{"read", "--relay", f.relay.URL}, "waits in the outbox", "needs Tor")
		if got := asked.Load() > 0; got != wantAsked {
			t.Errorf("the second try has called Ann's relay: %v, want %v", got, wantAsked)
		}
	}
}

func TestTheOutboxOnAFullDisk(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	withoutRoom := func(args ...string) string {
		cmd := f.ann.command(args...)
		cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", `ulimit -f 0 && exec "$@"`, "sh"}, cmd.Args...)
		_, said, _ := outcomeOf(t, cmd)
		return said
	}
	f.leave(t, "x")
	f.door.set(doorOff)
	if said := withoutRoom(toBob("x")...); !strings.Contains(said, "still waits in the outbox") {
		t.Errorf("a repeat says %q, want that the message still waits", said)
	}
	f.ann.age(t, 8*24*time.Hour)
	if said := withoutRoom("read"); !strings.Contains(said, "stays in the outbox as it was") {
		t.Errorf("read says %q, want that the letter stays", said)
	}
	f.door.set(doorOpen)
	f.ann.must(t, "outbox", "--send")
	f.bob.reads(t, "x")
}

func TestSendWorksWithoutAnOutboxAndSaysWhenItNeedsOne(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	nowhere := filepath.Join(f.ann.path("identity.json"), "below a file")
	f.ann.must(t, toBob("arrives", "--mail", nowhere)...)
	f.bob.reads(t, "arrives")
	f.door.set(doorOff)
	f.ann.says(t, 75, toBob("x", "--mail", nowhere), "send it again later, because it cannot wait in the outbox")
}

func TestSeveralCommandsSendEachLetterOnce(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	f.leave(t, "1", "2", "3", "4")
	before, said := f.door.posts.Load(), &output{}
	reads := []*exec.Cmd{f.ann.command("read"), f.ann.command("read"), f.ann.command("read")}
	for _, read := range reads {
		if read.Stderr = said; read.Start() != nil {
			t.Fatal("read does not start")
		}
	}
	for _, read := range reads {
		if err := read.Wait(); err != nil {
			t.Error(err)
		}
	}
	if posts, told := f.door.posts.Load()-before, strings.Count(said.String(), "has been sent"); posts != 4 || told != 4 {
		t.Errorf("%d letters are posted and %d reported, want 4: %s", posts, told, said)
	}
}

func TestFollowSendsWhatOtherCommandsLeaveInTheOutbox(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	follow, said := f.ann.command("read", "--follow"), &output{}
	follow.Stderr = said
	if err := follow.Start(); err != nil {
		t.Fatal(err)
	}
	defer follow.Process.Kill()
	says := func(text string) {
		t.Helper()
		eventually(t, 3*time.Minute, func() (bool, string) { return strings.Contains(said.String(), text), said.String() })
	}
	f.door.set(doorOff)
	f.ann.says(t, 75, toBob("good morning"))
	says("waits in the outbox")
	eventually(t, 3*time.Minute, func() (bool, string) { return f.door.posts.Load() >= 3, "too few tries" })
	f.door.set(doorOpen)
	says("has been sent")
	follow.Process.Signal(syscall.SIGINT)
	if err := follow.Wait(); err != nil || strings.Count(said.String(), "waits in the outbox") != 1 {
		t.Errorf("follow ends with %v, and should have warned once: %s", err, said)
	}
	f.bob.reads(t, "good morning")
}

func TestAnInterruptedLetterWithAgainWaits(t *testing.T) {
	t.Parallel()
	f := newFriends(t)
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		for _, state := range []doorState{doorBlocked, doorStalls} {
			f.door.set(state)
			if said := f.ann.interrupted(t, f.door, signal, toBob("hot", "--again")...); strings.Contains(said, "repeat") {
				t.Errorf("send advises a repeat: %s", said)
			}
			f.door.set(doorOpen)
			if listed := f.ann.must(t, "outbox"); !strings.Contains(listed, " waiting ") {
				t.Errorf("after %v, the outbox has\n%swant a letter that waits", signal, listed)
			}
			f.ann.must(t, toBob("cool")...)
			f.bob.reads(t, "hot,cool")
		}
	}
}
