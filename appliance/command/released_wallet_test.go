//go:build linux

package command

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

func TestReleasedPhraseGivesTheSameIdentity(t *testing.T) {
	forReleasesWith(t, "wallet.json", func(t *testing.T, h releasedHome) {
		phrase := h.recordedLines(t, "wallet.json", "phrase")[0]
		if got := h.run(t, "identity", "show", "--phrase"); string(got) != phrase+"\n" {
			t.Errorf("phrase = %q; want %q", got, phrase)
		}
		must(t, os.Remove(h.config("identity.json")))
		h.env = []string{"HTTPS_PROXY=socks5://" + startSocksProxy(t, http.NotFound)} // import looks for the relay
		h.run(t, "identity", "import", "--relay", releasedURL, "--key", h.write(t, "phrase.txt", []byte(phrase)))
		want := strings.Fields(string(releasedFile(t, h.release, "printed.txt")))[0]
		if got := h.run(t, "identity", "show"); string(got) != want+"\n" {
			t.Errorf("DID = %s; want %s", got, want)
		}
		h.wantRecorded(t, "home.json", "read", h.run(t, "read", "--all", "--offline", "--json"))
	})
}

// The outbox has a letter in each state, an anonymous one, and a draft for a DID that could not be looked up.
func TestReleasedOutboxIsListed(t *testing.T) {
	forReleasesWith(t, "wallet.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "wallet.tar.gz")
		want := withoutTimes(h.recordedLines(t, "wallet.json", "outbox")[1:])
		if got := withoutTimes(strings.Split(strings.TrimSpace(string(h.run(t, "outbox"))), "\n")[1:]); !slices.Equal(got, want) {
			t.Errorf("outbox:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	})
}

// withoutTimes returns the sorted rows of holdmail outbox without their times, and with single spaces.
func withoutTimes(rows []string) (rest []string) {
	for _, row := range rows {
		rest = append(rest, strings.Join(slices.DeleteFunc(strings.Fields(row), func(word string) bool {
			_, notDate := time.Parse(time.DateOnly, word)
			_, notTime := time.Parse("15:04", word)
			return notDate == nil || notTime == nil
		}), " "))
	}
	slices.Sort(rest)
	return rest
}

func TestReleasedWaitingLettersAreSentUnchanged(t *testing.T) {
	forReleasesWith(t, "wallet.tar.gz", func(t *testing.T, h releasedHome) {
		send, posted := h.openWallet(t, "wallet.tar.gz", "")
		want := h.envelopes(t, "wallet.tar.gz", "waiting")
		if len(want) != 2 {
			t.Fatalf("%d letters wait; want 2", len(want))
		}
		send("May", "A new letter")
		got := posted()
		if len(got) != 3 || !slices.Contains(got, want[0]) || !slices.Contains(got, want[1]) {
			t.Errorf("send has posted %q; want its own letter and %q", got, want)
		}
	})
}

func TestReleasedInterruptedLetterIsNotDoubledByARepeat(t *testing.T) {
	forReleasesWith(t, "wallet.tar.gz", func(t *testing.T, h releasedHome) {
		send, posted := h.openWallet(t, "wallet.tar.gz", "")
		want := slices.Concat(h.envelopes(t, "wallet.tar.gz", "waiting"), h.envelopes(t, "wallet.tar.gz", "started"))
		send("Joe", "Interrupted")
		slices.Sort(want)
		if got := posted(); !slices.Equal(got, want) {
			t.Errorf("the repeats have posted %q; want the interrupted letter and those that wait, %q", got, want)
		}
	})
}

func TestReleasedDraftIsSentOnceItsRecipientIsFound(t *testing.T) {
	forReleasesWith(t, "wallet.tar.gz", func(t *testing.T, h releasedHome) {
		document := h.makeCarol(t, "wallet.tar.gz", ".config/holdmail/may.json")
		send, posted := h.openWallet(t, "wallet.tar.gz", document)
		send("May", "A new letter")
		if shown := h.readAsCarol(t, posted()); !bytes.Contains(shown, []byte("A draft")) {
			t.Errorf("the recipient reads:\n%s\nwant the text of the draft", shown)
		}
	})
}

// releasedCID is the recipient of the drafts.
const releasedCID = "did:cid:bagaaieraxdxq4fm2kjh6yqjxjor3t2idczkmxd4v7in4u353fa6m6sms2pnq"

// makeCarol writes carol.json, the identity of releasedCID, with the keys of an identity in an archive. It returns the
// answer of a Gatekeeper for that DID.
func (h releasedHome) makeCarol(t testing.TB, archive, identity string) (document string) {
	t.Helper()
	const did = releasedCID
	var members map[string]json.RawMessage
	must(t, json.Unmarshal(untar(t, releasedFile(t, h.release, archive))[identity].contents, &members))
	var key struct{ X string }
	must(t, json.Unmarshal(members["agreementKeyJwk"], &key))
	members["did"], members["kid"] = json.RawMessage(`"`+did+`"`), json.RawMessage(`"`+did+`#key-1"`)
	text, err := json.Marshal(members)
	must(t, err)
	h.write(t, "carol.json", text)
	return `{"didDocument":{"id":"` + did + `","keyAgreement":["` + did + `#key-1"],
		"verificationMethod":[{"id":"` + did + `#key-1","controller":"` + did + `","type":"JsonWebKey2020",
			"publicKeyJwk":{"kty":"OKP","crv":"X25519","x":"` + key.X + `"}}],
		"service":[{"id":"` + did + `#didcomm","type":"DIDCommMessaging","serviceEndpoint":"` + releasedOnion + `/didcomm"}]}}`
}

// readAsCarol returns what read prints for the envelope that names releasedCID.
func (h releasedHome) readAsCarol(t testing.TB, posted []string) []byte {
	t.Helper()
	i := slices.IndexFunc(posted, func(envelope string) bool { return strings.Contains(envelope, releasedCID) })
	if i < 0 {
		t.Fatalf("posted were %q; want a letter for %s", posted, releasedCID)
	}
	h.write(t, "carol.mail/new/"+releasedUUID+"1", []byte(posted[i]))
	return h.run(t, "read", "--offline", "--identity", "carol.json")
}

// A pause is at most four hours long, so the test moves the end that the release has written.
func TestReleasedLetterPausesAndIsThenSentUnchanged(t *testing.T) {
	forReleasesWith(t, "paused.tar.gz", func(t *testing.T, h releasedHome) {
		var nextTry, envelope []byte
		for _, f := range untar(t, releasedFile(t, h.release, "paused.tar.gz")) {
			if found := regexp.MustCompile(`("nextTry":"[^"]+").*\n(.*)`).FindSubmatch(f.contents); found != nil {
				nextTry, envelope = found[1], found[2]
			}
		}
		friend := startOnionRelay(t)
		for left, want := range map[time.Duration]int{time.Hour: 0, -time.Hour: 1} {
			moved := `"nextTry":"` + time.Now().Add(left).Format(time.RFC3339) + `"`
			h.unpack(t, "paused.tar.gz", `"socks":"127.0.0.1:9050"`, `"socks":"`+friend.proxy+`"`, string(nextTry), moved)
			h.try(t, "read", "--relay", releasedOnion, "--socks", friend.proxy) // the stand-in has no mailbox
			sent := 0
			for len(friend.posted) > 0 {
				if bytes.Equal(friend.next(t).body, envelope) {
					sent++
				}
			}
			if sent != want {
				t.Errorf("with %v of its pause left, the letter was sent %d times; want %d", left, sent, want)
			}
		}
	})
}

// The command that tries the letter again has no labels of its own.
func TestReleasedWaitingLetterKeepsItsLabels(t *testing.T) {
	forReleasesWith(t, "labels.tar.gz", func(t *testing.T, h releasedHome) {
		posts := make(chan string, 16)
		proxy := startSocksProxy(t, func(w http.ResponseWriter, r *http.Request) {
			if body, err := io.ReadAll(r.Body); err == nil && r.Method == http.MethodPost {
				posts <- r.URL.Path + " " + r.Header.Get("Holdmail-Tag") + " " + string(body)
			}
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"ids":["`+releasedUUID+`f"]}`)
		})
		h.unpack(t, "labels.tar.gz", `"socks":"127.0.0.1:9050"`, `"socks":"`+proxy+`"`)
		h.run(t, "read", "--relay", h.serve(t, "ARCHON_DIDCOMM_DB=memory"))
		want := []string{"/didcomm/as/work Legal " + h.envelopes(t, "labels.tar.gz", "waiting")[0]}
		if got := drain(posts); !slices.Equal(got, want) {
			t.Errorf("read has posted %q; want %q", got, want)
		}
	})
}

func TestReleasedLetterWithLabelsIsNotDoubledByARepeat(t *testing.T) {
	forReleasesWith(t, "labels.tar.gz", func(t *testing.T, h releasedHome) {
		friend := startOnionRelay(t)
		h.unpack(t, "labels.tar.gz", `"socks":"127.0.0.1:9050"`, `"socks":"`+friend.proxy+`"`)
		h.run(t, "send", "May@work", "The contract", "--tag", "Legal", "--socks", friend.proxy)
		want := h.envelopes(t, "labels.tar.gz", "waiting")[0]
		if got := friend.next(t).body; string(got) != want || len(friend.posted) > 0 {
			t.Errorf("send has posted %s and %d more; want only %s", got, len(friend.posted), want)
		}
	})
}

// openWallet unpacks the outbox, with another proxy in the place of Tor's. Behind that are a relay that accepts each envelope,
// and a Gatekeeper with one answer, which fails if that is "". posted returns the sorted envelopes that the relay has got.
func (h releasedHome) openWallet(t testing.TB, archive, resolved string) (send func(to, text string), posted func() []string) {
	t.Helper()
	envelopes := make(chan string, 16)
	proxy := startSocksProxy(t, gatekeeperAndRelay(resolved, envelopes))
	h.unpack(t, archive, `"socks":"127.0.0.1:9050"`, `"socks":"`+proxy+`"`)
	send = func(to, text string) { h.run(t, "send", to, text, "--socks", proxy) }
	return send, func() []string { return drain(envelopes) }
}

func gatekeeperAndRelay(resolved string, envelopes chan<- string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch body, err := io.ReadAll(r.Body); {
		case err == nil && r.Method == http.MethodPost:
			envelopes <- string(body)
			io.WriteString(w, `{"ids":["`+releasedUUID+`f"]}`)
		case resolved == "":
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			io.WriteString(w, resolved)
		}
	}
}

// envelopes returns those of the release's letters in a state, except drafts.
func (h releasedHome) envelopes(t testing.TB, archive, state string) (all []string) {
	t.Helper()
	for name, f := range untar(t, releasedFile(t, h.release, archive)) {
		head, envelope, _ := strings.Cut(string(f.contents), "\n")
		if filepath.Base(filepath.Dir(name)) == "outbox" && strings.Contains(head, `"state":"`+state+`"`) && !strings.Contains(head, `"draft":true`) {
			all = append(all, envelope)
		}
	}
	return all
}

// drain returns the sorted texts that are in a channel now.
func drain(texts chan string) (all []string) {
	for len(texts) > 0 {
		all = append(all, <-texts)
	}
	slices.Sort(all)
	return all
}

// The letter is for a public relay, and the command that tries it again calls only a relay on this machine.
func TestReleasedLetterOfAnOnionIdentityGoesOnlyThroughTor(t *testing.T) {
	forReleasesWith(t, "hidden.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "hidden.tar.gz")
		dialled := make(chan struct{}, 16)
		tor := httptest.NewUnstartedServer(http.NotFoundHandler())
		tor.Config.ConnState = func(_ net.Conn, state http.ConnState) {
			if state == http.StateNew {
				dialled <- struct{}{}
			}
		}
		tor.Listener = socksListener{tor.Listener}
		tor.Start()
		defer tor.Close()
		h.env = []string{"ARCHON_DIDCOMM_TOR_PROXY=" + tor.Listener.Addr().String()}
		h.try(t, "read", "--relay", h.serve(t, "ARCHON_DIDCOMM_DB=memory")) // the stand-in knows no TLS
		if len(dialled) == 0 {
			t.Errorf("the letter was not tried through Tor; the outbox has:\n%s", h.run(t, "outbox"))
		}
	})
}

// The conversation has the owner's copies, and messages from a former DID from before and after the contact was changed.
func TestReleasedConversationHasBothSides(t *testing.T) {
	forReleasesWith(t, "copies.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "copies.tar.gz")
		for name, f := range untar(t, releasedFile(t, h.release, "copies.tar.gz")) { // these are the times of arrival
			must(t, os.Chtimes(filepath.Join(h.path, name), f.modified, f.modified))
		}
		h.wantRecorded(t, "copies.json", "bob", h.run(t, "read", "bob", "--offline", "--json"))
	})
}

func TestReleasedAnnouncementIsRepeated(t *testing.T) {
	forReleasesWith(t, "copies.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "copies.tar.gz")
		relay := h.serve(t, "ARCHON_DIDCOMM_DB=memory")
		h.run(t, "send", "May", "Hello again", "--via", relay)
		old := strings.Fields(string(releasedFile(t, h.release, "printed.txt")))[0]
		_, notes, err := h.try(t, "read", "--identity", "may.json", "--relay", relay, "--contacts", h.write(t, "mays-contacts", []byte("ann "+old+"\n")))
		if err != nil || !bytes.Contains(notes, []byte("contact add --replace")) {
			t.Errorf("May's read: %v\n%s\nwant the command that changes her contact", err, notes)
		}
	})
}

func TestReleasedUnopenedMessageIsTriedAgain(t *testing.T) {
	forReleasesWith(t, "copies.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "copies.tar.gz")
		document := h.recorded(t, "copies.json", "carol")[0]
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(document) }))
		defer node.Close()
		shown := h.run(t, "read", "--json", "--relay", h.serve(t, "ARCHON_DIDCOMM_DB=memory"), "--gatekeeper", node.URL)
		wantValues(t, "read", shown, jsonValues(t, []byte(`{"number":3,"text":"Opens later"}`)))
	})
}

func TestReleasedPhraseGivesTheSameIdentityWithAFallback(t *testing.T) {
	forReleasesWith(t, "fallback.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "fallback.tar.gz")
		phrase, relays := h.recordedLines(t, "fallback.json", "phrase")[0], h.recordedLines(t, "fallback.json", "relays")
		if got := h.run(t, "identity", "show", "--phrase"); string(got) != phrase+"\n" {
			t.Errorf("phrase = %q; want %q", got, phrase)
		}
		must(t, os.Remove(h.config("identity.json")))
		h.env = []string{"ARCHON_DIDCOMM_TOR_PROXY=" + startSocksProxy(t, http.NotFound)} // import looks for the relays
		h.run(t, "identity", "import", "--relay", relays[0], "--fallback", relays[1], "--key", h.write(t, "phrase.txt", []byte(phrase)))
		if got, want := h.run(t, "identity", "show"), h.recordedLines(t, "fallback.json", "did")[0]; string(got) != want+"\n" {
			t.Errorf("DID = %s; want %s", got, want)
		}
	})
}

func TestReleasedIdentityGetsMailAtItsFallback(t *testing.T) {
	forReleasesWith(t, "fallback.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "fallback.tar.gz")
		fallback := proxytest.To(h.serve(t, "ARCHON_DIDCOMM_DB=memory", "HOLDMAIL_PUBLIC_URL="+releasedOnion))
		h.env = []string{"ARCHON_DIDCOMM_TOR_PROXY=" + startSocksProxy(t, func(w http.ResponseWriter, r *http.Request) {
			if "http://"+r.Host != releasedOnion {
				http.NotFound(w, r)
				return
			}
			fallback.ServeHTTP(w, r)
		})}
		h.run(t, "send", h.recordedLines(t, "fallback.json", "did")[0], "By the other way")
		if shown, warnings, _ := h.try(t, "read"); !bytes.Contains(shown, []byte("By the other way")) { // the first relay fails
			t.Errorf("read:\n%s%s\nwant the message from the fallback", shown, warnings)
		}
	})
}

func TestReleasedInterruptedLetterOfAgainIsSentUnchanged(t *testing.T) {
	forReleasesWith(t, "again.tar.gz", func(t *testing.T, h releasedHome) {
		send, posted := h.openWallet(t, "again.tar.gz", "")
		want := h.envelopes(t, "again.tar.gz", "started")
		send("May", "A new letter")
		if got := posted(); len(got) != 2 || len(want) != 1 || !slices.Contains(got, want[0]) {
			t.Errorf("send has posted %q; want its own letter and the interrupted one, %q", got, want)
		}
	})
}

func TestReleasedSupersededLetterIsNoRepeat(t *testing.T) {
	forReleasesWith(t, "again.tar.gz", func(t *testing.T, h releasedHome) {
		send, posted := h.openWallet(t, "again.tar.gz", "")
		send("May", "Alarm")
		if got := posted(); len(got) != 2 {
			t.Errorf("send has posted %q; want its own letter and the interrupted one", got)
		}
	})
}

// write_marks in testdata/released/write.sh says what is in marks.tar.gz.

func TestReleasedContactsKeepTheirAnnouncements(t *testing.T) {
	forReleasesWith(t, "marks.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "marks.tar.gz")
		bob, may := h.recordedLines(t, "marks.json", "bob")[0], h.recordedLines(t, "marks.json", "may")[0]
		list, err := contacts.Read(h.config("contacts"))
		must(t, err)
		must(t, contacts.Announce(h.config("contacts"), list[1], did.ID(may), time.Now().AddDate(50, 0, 0))) // as a later message does
		_, warnings, err := h.try(t, "contact", "list")
		if err != nil || !bytes.Contains(warnings, []byte(bob)) || bytes.Contains(warnings, []byte(may)) {
			t.Errorf("contact list: %v\n%s\nwant the new address of bob, and not the declined one of may", err, warnings)
		}
	})
}

// The files have the present time, as after a copy.
func TestReleasedMessageKeepsItsTimeOfArrival(t *testing.T) {
	forReleasesWith(t, "marks.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "marks.tar.gz")
		h.wantRecorded(t, "marks.json", "first", h.run(t, "read", "1", "--offline", "--json"))
	})
}

func TestReleasedUnprintedMessageIsShownAndADeletedNumberIsNotReused(t *testing.T) {
	forReleasesWith(t, "marks.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "marks.tar.gz")
		relay := h.serve(t, "ARCHON_DIDCOMM_DB=memory")
		h.run(t, "send", strings.TrimSpace(string(h.run(t, "identity", "show"))), "The next one", "--via", relay)
		got := map[any]any{}
		for _, value := range jsonValues(t, h.run(t, "read", "--json", "--relay", relay)) {
			l := value.(map[string]any)
			got[l["text"]] = l["number"]
		}
		if want := map[any]any{"Not printed": 4.0, "The next one": 6.0}; !maps.Equal(got, want) {
			t.Errorf("read prints %v; want %v", got, want)
		}
	})
}

// Only the mark of the error says that the attachment was never saved.
func TestReleasedMessageThatOpensLateGetsItsAttachment(t *testing.T) {
	forReleasesWith(t, "marks.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "marks.tar.gz")
		h.run(t, "read", "--all", "--offline")
		wantFile(t, h.config("identity.mail/files/3/menu.txt"), "Soup of the day\n")
	})
}

func TestReleasedSkippedCopyIsNotReportedAgain(t *testing.T) {
	forReleasesWith(t, "archive.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "archive.tar.gz")
		relay := proxytest.To(h.serve(t, "HOLDMAIL_PUBLIC_URL="+releasedOnion))
		read := []string{"read", "--archive", "--relay", releasedOnion, "--socks", startSocksProxy(t, relay.ServeHTTP)}
		if _, warnings, err := h.try(t, read...); err != nil || bytes.Contains(warnings, []byte("warning")) {
			t.Errorf("read: %v\n%s\nwant no warning", err, warnings)
		}
		if _, warnings, err := h.try(t, append(read, "--mail", t.TempDir())...); err != nil || !bytes.Contains(warnings, []byte("1 message got no copy")) {
			t.Errorf("read with a new folder: %v\n%s\nwant a skipped copy", err, warnings)
		}
	})
}

func TestReleasedMessageOfTheFormOpens(t *testing.T) {
	forReleasesWith(t, "form.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "form.tar.gz")
		menu := h.config("identity.mail/files/1/menu.txt")
		must(t, os.Remove(menu)) // read takes it from the envelope again
		h.wantRecorded(t, "form.json", "read", h.run(t, "read", "1", "--offline", "--json"))
		wantFile(t, menu, "Soup of the day\n")
	})
}

func TestReleasedMessageOfTheFormHasItsName(t *testing.T) {
	forReleasesWith(t, "form.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "form.tar.gz")
		want := "Zoë"
		if filepath.Base(h.release) == "381a5649" { // the form of release 9 sends no body.name
			want = ""
		}
		if got := h.onlyRow(t).Name; got != want {
			t.Errorf("name = %q; want %q", got, want)
		}
	})
}

// A summary is only a cache. A later release may make it anew, but must not misread it.
func TestReleasedSummaryGivesTheSameAsItsEnvelope(t *testing.T) {
	forReleasesWith(t, "summary.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "summary.tar.gz")
		summary, got := h.onlySummary(t), h.onlyRow(t)
		h.wantRecorded(t, "summary.json", "bob", h.run(t, "read", "bob", "--offline", "--json"))
		must(t, os.Remove(summary))
		if want := h.onlyRow(t); !reflect.DeepEqual(got, want) {
			t.Errorf("row with the summary = %+v; want %+v\nraise summaryVersion in package didcrypt", got, want)
		}
	})
}

// The summary has the text of the message.
func TestReleasedSummaryIsDeletedWithItsMessage(t *testing.T) {
	forReleasesWith(t, "summary.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "summary.tar.gz")
		summary := h.onlySummary(t)
		h.run(t, "delete", "1")
		if _, err := os.Stat(summary); !os.IsNotExist(err) {
			t.Errorf("Stat(%s) = %v; want that the file is gone", summary, err)
		}
	})
}

// onlySummary returns the path of the only summary in the mail folder.
func (h releasedHome) onlySummary(t testing.TB) string {
	t.Helper()
	files, err := filepath.Glob(h.config("identity.mail/senders/*.summary"))
	if err != nil || len(files) != 1 {
		t.Fatalf("summaries = %v, %v; want one", files, err)
	}
	return files[0]
}

// onlyRow returns the only message in the mail folder, as holdmail inbox lists it.
func (h releasedHome) onlyRow(t testing.TB) opening.Message {
	t.Helper()
	owner, err := identity.Open(h.config("identity.json"))
	must(t, err)
	opener := opening.Opener{Inbox: inbox.Inbox(h.config("identity.mail")), Secrets: wallet.SecretsOf(owner), MaxBytes: 1 << 20}
	entries, err := opener.Inbox.Seen()
	if err != nil || len(entries) != 1 {
		t.Fatalf("entries = %+v, %v; want one", entries, err)
	}
	row, err := opener.Outline(entries[0])
	must(t, err)
	must(t, row.Cause)
	return row
}
