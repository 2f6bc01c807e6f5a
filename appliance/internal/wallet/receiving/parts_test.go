package receiving

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

const scan = "one..two..three"

// upload returns the three parts of a scan, and the attachment that links to them.
func (r *reader) upload() ([]string, didcrypt.Attachment) {
	return wallettest.InParts(r.t, r.DID(), "scan.pdf", []byte(scan), 5)
}

func with(files ...didcrypt.Attachment) func(*didcrypt.Message) {
	return func(m *didcrypt.Message) { m.Attachments = files }
}

func (r *reader) letterWith(files ...didcrypt.Attachment) string {
	return string(r.seal(nil, "look", with(files...)))
}

// save saves envelopes as a fetch does.
func (r *reader) save(envelopes ...string) {
	store := inbox.Inbox(r.mail()).Store()
	for _, envelope := range envelopes {
		must(r.t, store.Save(client.Message{Envelope: envelope, Received: r.tick()}))
	}
	must(r.t, store.Sync())
}

// idOf returns the name that the inbox gives an envelope.
func (r *reader) idOf(envelope string) string {
	store := inbox.Inbox(r.mail()).Store()
	store.Guard = func(func() error) error { return nil } // it writes nothing
	e, _, err := store.Add(client.Message{Envelope: envelope})
	must(r.t, err)
	return e.ID
}

// saveAsMessages saves envelopes as releases without parts do, and numbers them from first on unless that is 0.
func (r *reader) saveAsMessages(first int, envelopes ...string) {
	r.goBack()
	for i, envelope := range envelopes {
		id := r.idOf(envelope)
		if first == 0 {
			r.put("new/"+id, []byte(envelope))
		} else {
			r.put(fmt.Sprintf("seen/%06d-%s", first+i, id), []byte(envelope))
		}
		if first > 0 && didcrypt.IsPart(strings.NewReader(envelope)) {
			r.put(fmt.Sprintf("files/%d/piece", first+i), nil)
		}
	}
}

// relayWith returns the flag for a relay that has these envelopes at each fetch.
func relayWith(t *testing.T, envelopes ...string) string {
	relay, _ := pagelessRelay(t, func(int64) []client.Message {
		mail := []client.Message{}
		for i, envelope := range envelopes {
			mail = append(mail, client.Message{ID: fmt.Sprint(i), Envelope: envelope})
		}
		return mail
	})
	return " --relay " + relay.URL()
}

// fetch runs a read with the network.
func (r *reader) fetch(t *testing.T, arguments string) (stdout, stderr string) {
	t.Helper()
	return wallettest.Printed(t, func() error { return r.command(t, arguments).print(t.Context()) })
}

// filesIn describes the letters of read --json: each number, and the content or the error of each attachment.
func filesIn(t *testing.T, stdout string) string {
	var all []string
	for line := range strings.Lines(stdout) {
		var l opening.Message
		must(t, json.Unmarshal([]byte(line), &l))
		all = append(all, fmt.Sprint("#", l.Number))
		for _, a := range l.Attachments {
			content, _ := os.ReadFile(a.Path)
			problem, _, _ := strings.Cut(a.Error, ";")
			all = append(all, cmp.Or(problem, string(content), strings.Join(a.Links, " ")))
		}
	}
	return strings.Join(all, " ")
}

func (r *reader) wantFiles(t *testing.T, arguments, want string) {
	t.Helper()
	stdout, _ := r.read(t, arguments+" --json")
	if got := filesIn(t, stdout); got != want {
		t.Errorf("read %s gives %q, want %q", arguments, got, want)
	}
}

func (r *reader) wantNames(t *testing.T, pattern string, want int) {
	t.Helper()
	if got := r.files(pattern); len(got) != want {
		t.Errorf("%s matches %q, want %d names", pattern, got, want)
	}
}

// wantEmpty fails the test if the mail folder has an envelope, a part or an attachment.
func (r *reader) wantEmpty(t *testing.T) {
	t.Helper()
	r.wantNames(t, "*/*-*-*", 0)
	r.wantNames(t, "files/*", 0)
}

func (r *reader) delete(t *testing.T, numbers ...wallet.Number) {
	t.Helper()
	opener := wallet.OfflineOpener(r.Identity, inbox.Inbox(r.mail()), contacts.Book{})
	opener.Convert(t.Context(), t.Logf)
	entries, err := wallet.MailFlags{}.Numbered(opener.Inbox, numbers...)
	must(t, err)
	_, err = opener.Delete(t.Context(), entries)
	must(t, err)
}

const oneMissing = "it is incomplete, with 1 of 3 parts missing"

func TestPartsAndTheirLetterAreOneMessage(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	relay := relayWith(t, append(parts, r.letterWith(file))...)
	stdout, said := r.fetch(t, "--json --keep"+relay)
	if got := filesIn(t, stdout); got != "#1 "+scan || strings.Contains(said, "parts") {
		t.Errorf("got %q and the notice %q, want one whole file and no word of parts", got, said)
	}
	r.wantFiles(t, "--all", "#1 "+scan)
	r.wantNames(t, "files/1/*", 1)

	r.delete(t, 1)
	stdout, _ = r.fetch(t, "--json --keep"+relay)
	wallettest.WantSaid(t, stdout, "")
	r.wantEmpty(t)
}

func TestAWrongPartSavesNoFile(t *testing.T) {
	const damaged = "it is incomplete, because part 2 of 3 is damaged"
	for name, tt := range map[string]struct {
		change func(r *reader, parts []string, file *didcrypt.Attachment)
		want   string
	}{
		"a wrong size": {func(_ *reader, parts []string, f *didcrypt.Attachment) { f.Links[1] = wallettest.PartLink(parts[1], 6) }, damaged},
		"other bytes on the disk": {func(r *reader, parts []string, _ *didcrypt.Attachment) {
			others, _ := r.upload()
			r.put("parts/"+r.idOf(parts[1]), []byte(others[0]))
		}, damaged},
		"a part for somebody else": {func(r *reader, _ []string, f *didcrypt.Attachment) {
			others, file := newReader(t).upload()
			r.save(others[1])
			f.Links[1] = file.Links[1]
		}, damaged},
		"one part twice":    {func(_ *reader, _ []string, f *didcrypt.Attachment) { f.Links[1] = f.Links[0] }, oneMissing},
		"a link of the web": {func(_ *reader, _ []string, f *didcrypt.Attachment) { f.Links = []string{"https://a.example"} }, "https://a.example"},
		"a negative size":   {func(_ *reader, _ []string, f *didcrypt.Attachment) { f.Links = []string{"part:AA:-1"} }, "part:AA:-1"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReader(t)
			parts, file := r.upload()
			otherParts, other := r.upload()
			r.save(slices.Concat(parts, otherParts)...)
			tt.change(r, parts, &file)
			r.save(r.letterWith(file, other))
			r.wantFiles(t, "", "#1 "+tt.want+" "+scan)
			r.wantNames(t, "files/*", 1)
			r.wantNames(t, "files/1/*", 1)
		})
	}
}

func TestAPartBelongsToOneLetter(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	const allMissing = "it is incomplete, with 3 of 3 parts missing"
	r.save(append(parts, r.letterWith(file, file), r.letterWith(file))...)
	r.wantFiles(t, "", "#1 "+scan+" "+allMissing+" #2 "+allMissing)
	for _, part := range parts { // a second relay was faster than the record of claims
		r.put("parts/"+r.idOf(part), []byte(part))
	}
	r.wantFiles(t, "2", "#2 "+allMissing)
	r.delete(t, 2)
	r.wantFiles(t, "--all", "#1 "+scan+" "+allMissing)
	r.wantNames(t, "parts/*", 0)
}

func TestALetterTakesNoOtherMail(t *testing.T) {
	r := newReader(t)
	_, file := r.upload()
	victim := func() string { return string(r.seal(nil, "mine", with(didcrypt.Attachment{Content: []byte("mine")}))) }
	seen, fresh := victim(), victim()
	file.Links = []string{wallettest.PartLink(seen, 4), wallettest.PartLink(fresh, 4)}
	r.save(seen, r.letterWith(file))
	r.wantFiles(t, "", "#1 mine #2 it is incomplete, with 2 of 2 parts missing")
	r.save(fresh)
	r.delete(t, 2)
	r.wantFiles(t, "--all", "#1 mine #3 mine")
}

func TestALatePartPrintsItsMessageAgain(t *testing.T) {
	for _, arguments := range []string{"", "--after 1", "--keep"} {
		r := newReader(t)
		parts, file := r.upload()
		r.save(parts[0], r.letterWith(file))
		r.read(t, "")
		for i, want := range []string{"", "#1 " + scan, ""} {
			stdout, _ := r.fetch(t, arguments+" --json"+relayWith(t, parts[min(i+1, 2)]))
			if got := filesIn(t, stdout); got != want {
				t.Errorf("read %s, fetch %d: got %q, want %q", arguments, i+1, got, want)
			}
		}
	}
}

func TestAfterPrintsAnUnprintedMessageAgainIfItsFetchCompletesIt(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	r.save(parts[0], parts[1], r.letterWith(file))
	in := inbox.Inbox(r.mail())
	must(t, in.ShowNew(t.Context(), func(e inbox.Entry) error { return in.Marks().Set(e, inbox.Retry) })) // as a killed read --after does
	stdout, _ := r.fetch(t, "--after 0 --json"+relayWith(t, parts[2]))
	if got, want := filesIn(t, stdout), "#1 "+oneMissing+" #1 "+scan; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPartsThatAnotherCommandHasSavedJoinAFileOffline(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	r.save(parts[0], parts[1], r.letterWith(file))
	stdout, _ := r.read(t, "")
	wallettest.WantSaid(t, stdout, oneMissing+"; parts may be late, or on another computer\n")
	stdout, _ = r.fetch(t, "--all --archive"+relayWith(t))
	wallettest.WantSaid(t, stdout, "or in your mailbox")
	r.put("parts/"+r.idOf(parts[2]), []byte(parts[2]))
	r.wantFiles(t, "", "#1 "+scan)
	r.wantNames(t, "unopened/*", 0)
}

func TestAFollowedConversationPrintsACompletedMessageAgain(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	r.save(parts[0], parts[1], string(r.seal(r.meet("ann"), "look", with(file))))
	v := conversationOf(t, r, "ann")
	follow := func() error { return v.follow(t.Context()) }
	wallettest.Printed(t, follow)
	r.save(parts[2])
	seen, err := v.inbox.Seen()
	must(t, err)
	_, err = v.inbox.Claims().Claim(seen[0], [][]didcrypt.PartLink{file.Parts()})
	must(t, err)
	for _, want := range []int{1, 0} {
		stdout, _ := wallettest.Printed(t, follow)
		wantCount(t, stdout, "scan.pdf (15 bytes)", want)
	}
}

func TestAListDecryptsNoPart(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	r.save(append(parts, r.letterWith(file))...)
	r.read(t, "")
	for _, part := range parts {
		must(t, os.WriteFile(r.files("senders/*.parts/" + r.idOf(part))[0], nil, 0o600))
	}
	r.wantFiles(t, "--all", "#1 "+scan)
	must(t, os.Remove(r.files("files/1/scan.pdf")[0]))
	stdout, _ := r.read(t, "--all")
	wallettest.WantSaid(t, stdout, `"holdmail read 1" saves it`)
}

func TestALetterTakesThePartsThatAnOlderReleaseHasSaved(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	r.saveAsMessages(1, r.letterWith(file), parts[0], parts[1])
	r.saveAsMessages(0, parts[2])
	r.wantFiles(t, "--all", "#1 "+scan)
	r.get(nil, "next")
	r.wantFiles(t, "", "#4")
	r.delete(t, 1, 4)
	r.wantEmpty(t)
}

func TestLatePartsCompleteALetterThatAnOlderReleaseHasShown(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	strays, _ := r.upload()
	r.saveAsMessages(1, parts[0], r.letterWith(file))
	r.save(strays[0])
	r.wantFiles(t, "", "")
	r.save(parts[1:]...)
	r.wantFiles(t, "", "#2 "+scan)
}

func TestALetterWithManyLinksFindsItsParts(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	var missing didcrypt.Attachment
	for i := range 1000 {
		missing.Links = append(missing.Links, wallettest.PartLink(fmt.Sprint(i), 1))
	}
	r.save(append(parts, r.letterWith(missing, file))...)
	r.wantFiles(t, "", "#1 it is incomplete, with 1000 of 1000 parts missing "+scan)
}

func TestNewPartsOfAnOlderReleaseGetNoNumbers(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	r.saveAsMessages(0, append(parts, r.letterWith(file))...)
	r.wantFiles(t, "", "#1 "+scan)
}

func TestDeletingAnUnopenedLetterRemovesItsParts(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	r.saveAsMessages(1, parts[0], r.letterWith(file))
	r.saveAsMessages(0, parts[1])
	r.save(parts[2])
	r.put("parts/."+r.idOf(parts[2])+".new-KILLED", nil)
	r.delete(t, 2)
	r.save(parts...)
	r.wantEmpty(t)
}

func TestPartsWithoutTheirEnvelopeArePruned(t *testing.T) {
	r := newReader(t)
	for range 2 {
		parts, file := r.upload()
		r.save(append(parts, r.letterWith(file))...)
	}
	r.read(t, "")
	must(t, os.Remove(r.files("seen/000001-*")[0]))
	inbox.Inbox(r.mail()).Prune()
	r.wantNames(t, "senders/*.parts", 1)
}

func TestTheNextSaveRemovesWhatAKilledOneHasLeft(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	r.save(append(parts, r.letterWith(file))...)
	r.put("files/.holdmail-joining-KILLED", []byte("one"))
	r.put("files/1/scan.pdf", []byte("one..two..other"))
	r.wantFiles(t, "", "#1 "+scan)
	r.wantNames(t, "files/*", 1)
	r.wantNames(t, "files/1/*", 2)
}

// age makes the loose parts older than a week.
func (r *reader) age() {
	for _, path := range r.files("parts/*") {
		must(r.t, os.Chtimes(path, time.Time{}, time.Now().Add(-looseLifetime-time.Minute)))
	}
}

// useRelays sets the relays of the reader's identity, given their flags.
func (r *reader) useRelays(flags ...string) {
	must(r.t, identity.SetRelays(r.file, strings.Fields(strings.ReplaceAll(strings.Join(flags, ""), "--relay", ""))))
}

func TestLoosePartsAreReportedOnceAndRemovedAfterAWeek(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	empty := relayWith(t)
	r.useRelays(empty)
	r.save(parts...)
	for _, want := range []int{1, 0} {
		_, said := r.fetch(t, "")
		wantCount(t, said, "1 MB of parts of files wait in "+filepath.Join(r.mail(), "parts")+" for their message", want)
		wantCount(t, said, "only copy", 0)
	}
	r.age()
	for _, arguments := range []string{"--keep", "--archive", "--offline", empty} {
		r.fetch(t, arguments)
	}
	r.useRelays(empty, " http://127.0.0.1:1")
	wallettest.Printed(t, func() error { r.command(t, "").print(t.Context()); return nil })
	r.wantNames(t, "parts/*", 3)

	r.useRelays(empty)
	_, said := r.fetch(t, "")
	wantCount(t, said, "removed 1 MB of parts of files", 1)
	r.wantNames(t, "parts-reported", 0)
	r.wantNames(t, "parts/*", 0)
	r.save(append(parts, r.letterWith(file))...) // another relay may still have them
	r.wantFiles(t, "", "#1 "+scan)
}

func TestFollowReportsOnlyAnUploadThatTakesLong(t *testing.T) {
	r := newReader(t)
	parts, _ := r.upload()
	r.save(parts...)
	g := &gatherer{account: r.account(t)}
	for _, want := range []int{0, 1} {
		_, said := wallettest.Printed(t, func() error { g.gather(t.Context(), time.Time{}, time.Hour); return nil })
		wantCount(t, said, "parts of files wait", want)
		r.age()
	}
}

func TestFollowRemovesOldParts(t *testing.T) {
	r := newReader(t)
	parts, _ := r.upload()
	r.useRelays(relayWith(t), relayWith(t))
	r.save(parts...)
	r.age()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	follow := r.command(t, "--follow")
	follow.Notify = func(n notice.Notice) error {
		if strings.Contains(n.Text, "removed 1 MB") {
			stop()
		}
		return notice.Print(n)
	}
	wallettest.Printed(t, func() error { return follow.print(ctx) })
	r.wantNames(t, "parts/*", 0)
}

func TestEveryLetterClaimsBeforeARemoval(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	r.useRelays(relayWith(t))
	r.save(r.letterWith(file))
	r.read(t, "")
	must(t, os.Remove(r.files("unopened/*.parts")[0])) // as a crash may do
	r.save(parts...)
	r.age()
	stdout, said := r.fetch(t, "--json")
	if got := filesIn(t, stdout); got != "#1 "+scan || strings.Contains(said, "removed") {
		t.Errorf("got %q and the notice %q, want the whole file and no removal", got, said)
	}
}

func TestOnlyOldPartsAndThoseAtARelayGoBeyondTheirRoom(t *testing.T) {
	const mib, gib, day = 1 << 20, 1 << 30, 24 * time.Hour
	now := time.Now()
	partsOf := func(count int, bytes int64, age time.Duration) inbox.LooseParts {
		return slices.Repeat(inbox.LooseParts{{ID: "left", Bytes: bytes, Saved: now.Add(-age)}}, count)
	}
	taken := slices.Repeat(inbox.LooseParts{{ID: "taken", Bytes: mib, Saved: now}}, 1030)
	for _, tt := range []struct {
		name        string
		loose       inbox.LooseParts
		free        int64
		drained     time.Time
		old, excess int
	}{
		{"a full disk keeps 1 GiB", partsOf(1024, mib, 0), 0, now, 0, 0},
		{"and no more", partsOf(1026, mib, 0), 0, time.Time{}, 0, 2},
		{"six of the largest videos", partsOf(1500, mib, 0), 1500 * mib, now, 0, 0},
		{"each removal makes the disk freer", partsOf(6144, mib, 0), 2 * gib, now, 0, 2048},
		{"a large disk keeps 8 GiB", partsOf(8195, mib, 0), math.MaxInt64, now, 0, 3},
		{"small parts", partsOf(16_385, 1, 0), 100 * gib, now, 0, 1},
		{"old parts leave room", slices.Concat(partsOf(2, mib, 8*day), partsOf(1025, mib, 6*day)), 0, now, 2, 1},
		{"a fetch from before the computer slept", partsOf(1, 1, 8*day), 0, now.Add(-2 * day), 0, 0},
		{"the bound takes old parts after any fetch", partsOf(1026, mib, 8*day), 0, time.Time{}, 2, 0},
		{"young parts that no relay has stay", slices.Concat(partsOf(3, mib, day), taken), 0, now, 0, 3},
	} {
		room := looseRoom(tt.loose.Bytes(), tt.free)
		old := countOld(tt.loose, tt.drained, room)
		if excess := len(surplus(tt.loose[old:], map[string]bool{"left": true}, room)); old != tt.old || excess != tt.excess {
			t.Errorf("%s: %d old and %d excess parts, want %d and %d", tt.name, old, excess, tt.old, tt.excess)
		}
	}
}

func TestDeletedMailStaysAwayOnceItsLinesAreIndexed(t *testing.T) {
	r := newReader(t)
	parts, file := r.upload()
	mail := append(parts, r.letterWith(file))
	r.save(mail...)
	r.read(t, "")
	r.delete(t, 1)
	for name, format := range map[string]string{"claimed": "\n%[2]s", "shown": "\n%06d-%s"} {
		lines, err := os.ReadFile(r.files(name)[0])
		must(t, err)
		for number := 2; number <= 2000; number++ {
			lines = fmt.Appendf(lines, format, number, uuid.NewV4())
		}
		r.put(name, lines)
	}
	stdout, _ := r.fetch(t, "--json --archive"+relayWith(t, mail...))
	wallettest.WantSaid(t, stdout, "")
	r.wantEmpty(t)
	r.wantNames(t, "*.index", 2)
	r.get(nil, "next")
	r.wantFiles(t, "", "#2001")
}
