package signature

import (
	"cmp"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

func mustHaveItsFunctions(t *testing.T, s Sender) {
	t.Helper()
	for field, missing := range map[string]bool{"keys": s.keys == nil, "read": s.read == nil, "signNew": s.signNew == nil} {
		if missing {
			t.Fatalf("the row of %s lacks %s", s.Name, field)
		}
	}
}

// imitation returns an event of a sender, and reports whether its signature covers a time.
func imitation(t *testing.T, s Sender) (r webhook.Request, timed bool) {
	t.Helper()
	mustHaveItsFunctions(t, s)
	r, err := s.Imitate(Event{URL: "https://relay.example/hooks/a", ID: "id-1", DefaultType: "made"}, cmp.Or(s.DefaultSecret, "whsec_c2VjcmV0"), time.Now())
	if err != nil {
		t.Fatal(s.Name, err)
	}
	if s.UsesPublicKeys() || s.HasTimeInBody { // an imitation has neither a token nor an event of LINE
		return r, true
	}
	c, err := s.read(r)
	if err != nil {
		t.Fatalf("%s: read refuses what signNew has made: %v", s.Name, err)
	}
	return r, c.time != ""
}

func TestEachRowIsComplete(t *testing.T) {
	for _, s := range senders() {
		if (s.Deadline > 0) != (s.knownBy != "" || s.knownByQuery != nil) {
			t.Errorf("the row of %q must have both Deadline and knownBy, or neither", s.Name)
		}
	}
	for _, s := range named() {
		r, timed := imitation(t, s)
		if timed && !s.SignsAnew(r) && !s.UsesPublicKeys() && !s.HasTimeInBody {
			t.Errorf("%s signs a time, so its row needs sign, or a late event would reach the program with an old signature", s.Name)
		}
		headers := http.Header{}
		for _, h := range r.Headers {
			headers.Add(h[0], h[1])
		}
		if got := DeadlineOf(headers, r.Query()); got != s.Deadline {
			t.Errorf("an event of %s gets the deadline %v, want %v: knownBy must be a header that only this sender has", s.Name, got, s.Deadline)
		}
		if s.check != nil || s.HasTimeInBody { // the body tells its events apart
			continue
		}
		if name, _ := IDOf(r); (name == "") != s.onlyIfNamed {
			t.Errorf("without verify=, the id of %s is in the header %q, although onlyIfNamed is %t", s.Name, name, s.onlyIfNamed)
		}
		if timed && s.signedIDHeader == "" || !timed && len(s.idHeaders) == 0 {
			t.Errorf("the row of %s lacks the header with the id of an event: signedIDHeader if it signs a time, and otherwise idHeaders", s.Name)
		}
	}
}

// passage returns the text of a page from one phrase to the next, in lower case.
func passage(t *testing.T, page, from, to string) string {
	t.Helper()
	text, err := os.ReadFile("../../../../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, begins := strings.Cut(strings.Join(strings.Fields(string(text)), " "), from)
	between, _, ends := strings.Cut(rest, to)
	if !begins || !ends {
		t.Fatalf("docs/%s has no text from %q to %q", page, from, to)
	}
	return strings.ToLower(between)
}

func TestThePagesNameTheSendersThatTheyAreAbout(t *testing.T) {
	for _, s := range named() {
		_, timed := imitation(t, s)
		for _, list := range []struct {
			page, from, to string
			want           bool
		}{
			{"webhooks-signatures.md", "| `--verify` | secret |", "### Replace a secret", true},
			{"webhooks-signatures.md", "### What a signature does not prove", "sign neither an id nor a time", !timed},
			{"webhooks-hooks.md", "A filter is not a security check.", "do not sign the header with the type", s.typeHeader != "" && len(s.typeFields) == 0},
			{"webhooks-program.md", "an equal id or signature of", "The log shows it", true},
			{"webhooks.md", "The deadline is nine seconds", "A hook's own deadline", s.Deadline > 0},
		} {
			words := strings.FieldsFunc(passage(t, list.page, list.from, list.to), func(r rune) bool { return strings.ContainsRune(" ,.`*", r) })
			if got := slices.Contains(words, s.Name); got != list.want {
				t.Errorf("docs/%s names %s between %q and %q: %t, want %t", list.page, s.Name, list.from, list.to, got, list.want)
			}
		}
	}
}

func TestTheListsAndTheDocsFollowTheTable(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/webhooks-hooks.md")
	if err != nil {
		t.Fatal(err)
	}
	cell := func(names ...string) string {
		if len(names) == 0 || names[0] == "" {
			return " |"
		}
		return " `" + strings.Join(names, "`, `") + "` |"
	}
	table := "| sender | field of the body | header |\n|---|---|---|\n"
	_, unknown := Of("nobody")
	for _, s := range named() {
		table += "|" + cell(s.Name) + cell(s.typeFields...) + cell(s.typeHeader) + "\n"
		if !strings.Contains(unknown.Error(), " "+s.Name) || strings.Contains(NamesWithTypes(), s.Name+" (") != s.HasTypes() {
			t.Errorf("%s is wrong in %q or in %q", s.Name, unknown, NamesWithTypes())
		}
	}
	if !strings.Contains(strings.ReplaceAll(string(page), "\r", ""), table+"\n") {
		t.Errorf("docs/webhooks-hooks.md lacks this table:\n%s", table)
	}
}
