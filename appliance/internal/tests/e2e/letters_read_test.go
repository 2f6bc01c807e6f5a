package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

func TestTheFirstMessagesOfTheREADME(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile("../../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(readme), "\n## Send a message\n")
	section, _, _ = strings.Cut(section, "\n## Let anybody write to you\n")
	var commands, printed []string
	for _, line := range regexp.MustCompile(`(?m)^    (\$ )?(.*)`).FindAllStringSubmatch(section, -1) {
		if line[1] != "" {
			commands = append(commands, line[2])
		} else {
			printed = append(printed, regexp.QuoteMeta(line[2]))
		}
	}
	if len(commands) != 8 {
		t.Fatalf("the commands are %q, want four for a text, and four for a folder and a pipe", commands)
	}
	r, ann := startRelay(t), newPenPal(t)
	if err := os.Symlink(tested, filepath.Join(ann.home, "holdmail")); err != nil {
		t.Fatal(err)
	}
	shell := exec.Command("sh", "-ec", strings.ReplaceAll(strings.Join(commands, "\n"), ":4236", r.URL[strings.LastIndex(r.URL, ":"):]))
	shell.Dir, shell.Env = "../../../..", append(ann.command().Env, "PATH="+ann.home+":"+os.Getenv("PATH"))
	// Three dots stand for whole lines, or for a part of a word. An empty line ends each message.
	want := strings.NewReplacer("\n"+`\.\.\.`+"\n", `\n(?:.*\n)+`, `\.\.\.`, `\S+`, "Hello, me", `Hello, me\n`).Replace(strings.Join(printed, "\n"))
	want = regexp.MustCompile(`Date: .*`).ReplaceAllString(want, `Date: [-\d]{10} [:\d]{8} \S+`)
	if stdout, stderr, code := outcomeOf(t, shell); code != 0 || !regexp.MustCompile(`^`+want+`\n\n$`).MatchString(stdout) {
		t.Errorf("exit code %d and\n%s%s\nwant\n%s", code, stdout, stderr, want)
	}
}

func TestAStrangerCannotPassForAContactOrHideAMessage(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	ann, bob := newPenPal(t).at(t, r.URL), newPenPal(t).at(t, r.URL)
	bob.must(t, "contact", "add", "ann", string(ann.DID))
	forged, real := didcrypt.Basic(ann.DID, bob.DID, "forged", time.Now()), didcrypt.Basic(ann.DID, bob.DID, "real", time.Now())
	forged.ID = real.ID
	forged.Attachments = []didcrypt.Attachment{{Filename: "../../.profile", Content: []byte("x")}}
	bob.gets(t, r, forged, didcrypt.Secret{})
	bob.gets(t, r, real, ann.secret(t))

	got := bob.reads(t, "forged,real")
	if l := got[0]; l.Proved || l.From != "" || l.Contact != "" || l.Claimed != string(ann.DID) {
		t.Errorf("the forged message is %+v", l)
	}
	if l := got[1]; !l.Proved || l.From != ann.DID || l.Contact != "ann" {
		t.Errorf("the real message is %+v", l)
	}
	if path, want := got[0].Attachments[0].Path, bob.path("identity.mail/files/1/profile"); path != want {
		t.Errorf("the attachment is %s, want %s", path, want)
	}
	if text := bob.must(t, "read", "1"); !strings.Contains(text, "From: (not proved) claims to be did:peer:2") {
		t.Errorf("the forged message is printed as\n%s", text)
	}
}

func TestMailThatCannotBeSavedOrPrintedIsNotLost(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	bob := newPenPal(t).at(t, r.URL)
	text := strings.Repeat("x", 20_000)
	bob.must(t, "send", string(bob.DID), text)

	full := exec.Command("sh", "-c", `ulimit -f 8; exec "$0" read`, tested)
	full.Env = bob.command().Env
	if stdout, stderr, code := outcomeOf(t, full); code != 1 || stdout != "" || !strings.Contains(stderr, "mail stays at the relay") {
		t.Errorf("with a full disk, read exits with %d and prints %q, %q", code, stdout, stderr)
	}
	if listed := bob.must(t, "mailbox", "show"); !strings.Contains(listed, "#key-1") {
		t.Fatalf("the relay has %q, want the message", listed)
	}

	nobody, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	nobody.Close()
	dies := bob.command("read")
	dies.Stdout = pipe
	if _, stderr, code := outcomeOf(t, dies); code != -1 {
		t.Errorf("read exits with %d and says %q, want it killed at its first line", code, stderr)
	}
	r.stop(t)
	if l := bob.reads(t, text, "--offline")[0]; !l.New {
		t.Error("the message is not new")
	}
}

func TestSeveralReadsShowEachMessageOnce(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	bob := newPenPal(t).at(t, r.URL)
	var texts []string
	for i := range 20 {
		texts = append(texts, fmt.Sprint("mail ", i))
		bob.gets(t, r, didcrypt.Basic("", bob.DID, texts[i], time.Now()), didcrypt.Secret{})
	}
	printed := &output{}
	reads := []*exec.Cmd{bob.command("read"), bob.command("read"), bob.command("read")}
	for _, read := range reads {
		if read.Stdout = printed; read.Start() != nil {
			t.Fatal("read does not start")
		}
	}
	for _, read := range reads {
		if err := read.Wait(); err != nil {
			t.Error(err)
		}
	}
	if n := strings.Count(printed.String(), "| mail "); n != len(texts) {
		t.Errorf("%d messages are printed, want %d", n, len(texts))
	}
	bob.reads(t, strings.Join(texts, ","), "--all")
}

func TestFollowGoesOnAfterARestartOfTheRelay(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	bob, printed := newPenPal(t).at(t, r.URL), &output{}
	follow := bob.command("read", "--follow")
	follow.Stdout, follow.Stderr = printed, printed
	if err := follow.Start(); err != nil {
		t.Fatal(err)
	}
	defer follow.Process.Kill()
	prints := func(text string) {
		t.Helper()
		eventually(t, time.Minute, func() (bool, string) { return strings.Contains(printed.String(), text), printed.String() })
	}
	bob.must(t, "send", string(bob.DID), "before")
	prints("| before")
	bob.reads(t, "") // it does not wait for the other read
	r.kill(t)
	prints("failed, retrying")
	r.start(t)
	bob.must(t, "contact", "add", "me", string(bob.DID))
	bob.must(t, "send", "me", "after")
	prints("| after")
	prints("From: me (proved)")
	prints("works again")
	follow.Process.Signal(syscall.SIGINT)
	if err := follow.Wait(); err != nil {
		t.Errorf("after Ctrl-C: %v\n%s", err, printed)
	}
}
