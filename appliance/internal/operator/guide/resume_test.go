package guide

import (
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// mainQuestion matches the questions on which a link, closing, 90 days and room depend.
var mainQuestion = regexp.MustCompile(`^(Create a|Close the|Keep new mail|Use the)`)

// wantReasons checks that a reason precedes each main question exactly if Enter declines it.
func wantReasons(t *testing.T, out string) {
	t.Helper()
	lines := strings.Split(out, "\n")
	for i, line := range lines {
		if !mainQuestion.MatchString(line) {
			continue
		}
		hasReason := strings.HasPrefix(lines[i-1], "Enter means no, because ") && strings.Contains(lines[i-1], ". Answer y if ")
		if hasReason != strings.Contains(line, "[y/N") {
			t.Errorf("%q follows %q", line, lines[i-1])
		}
	}
}

// reader follows the README behind a proxy. It types y only where Enter would decline a main question.
type reader struct {
	screen    *strings.Builder
	questions int // until it leaves
	yeses     int
}

func (r *reader) Read(p []byte) (int, error) {
	shown := r.screen.String()
	question := shown[strings.LastIndex(shown, "\n")+1:]
	r.screen.WriteString("\n")
	if r.questions--; r.questions < 0 {
		return 0, io.EOF
	}
	var answer string
	switch {
	case strings.HasPrefix(question, "Choose") && strings.Contains(question, "skips"):
		answer = "3"
	case strings.HasPrefix(question, "Public URL"):
		answer = "https://mail.example.org"
	case strings.HasPrefix(question, "Name for"):
		answer = "ann"
	case mainQuestion.MatchString(question) && strings.Contains(question, "[y/N"):
		answer = "y"
		r.yeses++
	}
	return copy(p, answer+"\n"), nil
}

func TestARunThatWasLeftAtAnyQuestionGoesOnWithTwoYeses(t *testing.T) {
	for questions := 0; ; questions++ {
		f := newRelay(t)
		f.onTerminal = true
		f.createIdentity("http://localhost:4236/didcomm")
		first, second := &reader{screen: &f.out, questions: questions}, &reader{screen: &f.out, questions: 100}
		err := f.converse(t.Context(), first)
		isLeft := errors.Is(err, errLeft)
		if isLeft {
			err = f.converse(t.Context(), second)
		}
		out := f.out.String()
		hasAll := f.state.closed && slices.Contains(f.settings, ownerTTL+"=90d") && strings.Contains(out, "send 147.6 MB in the form") &&
			strings.Contains(out, "\n    https://mail.example.org/to/ann\n") && strings.Count(out, "identity show --phrase") == 1
		if err != nil || !hasAll || first.yeses > 0 || second.yeses > 2 {
			t.Fatalf("left after %d answers: got %v after %d and %d yeses, want a closed relay with 90 days, room, a link and a phrase:\n%s",
				questions, err, first.yeses, second.yeses, out)
		}
		wantReasons(t, out)
		if !isLeft {
			return
		}
	}
}

func TestEachDefaultOfNoHasItsReason(t *testing.T) {
	const here = "https://mail.example.org/didcomm"
	for _, tt := range []struct {
		setting, inDID, answers string
		prepare                 func(*fake)
		want                    []string
	}{
		{answers: "Choose=4", want: []string{"friends elsewhere cannot reach", "has not created your identity"}},
		{setting: publicURL, want: []string{here + " is right, and you have no identity there to recover", "relay: it had an address before"}},
		{inDID: "https://far.example/didcomm", answers: byProxy, want: []string{"your present DID may be in use"}},
		{setting: "HOLDMAIL_NODE_URL=http://localhost:4222", answers: byProxy, want: []string{"serves an Archon node", "the relay is open. Answer y"}},
		{answers: byProxy, prepare: func(f *fake) { f.state.running.Store.Messages = 1 }, want: []string{"it holds mail"}},
		{answers: byProxy, prepare: func(f *fake) { f.state.running.Store.Partial = true }, want: []string{"how much mail it holds"}},
		{answers: byProxy, prepare: func(f *fake) { f.allow(friend) }, want: []string{"it has a list", "the list had owners before"}},
		{prepare: func(f *fake) { f.apply("setup --close", []string{friend}) }, want: []string{"was closed before this run"}},
	} {
		f := newRelay(t, strings.Fields(tt.setting)...)
		if tt.inDID != "" {
			f.createIdentity(tt.inDID)
		}
		if tt.prepare != nil {
			tt.prepare(f)
		}
		f.changes(tt.answers)
		wantReasons(t, f.out.String())
		for _, want := range tt.want {
			if !strings.Contains(f.out.String(), want) {
				t.Errorf("the output lacks %q:\n%s", want, &f.out)
			}
		}
	}
}

func TestTheEndSaysHowToGetWhatIsMissing(t *testing.T) {
	const (
		address, identity, name = "Choose one, and answer y", "Answer y to the new identity in: sudo holdmail setup\n", "type a name when"
		accept, list, docs      = "For 500 MB, answer y", "For 500 MB, close the relay or", "For more room, see docs/"
		phrase                  = "recovery phrase, run: holdmail identity show --phrase\n"
	)
	for _, tt := range []struct {
		runs []string
		free int64 // MiB
		want []string
	}{
		{[]string{""}, 50_000, []string{address, list}},
		{[]string{byProxy + "|Create an=n"}, 50_000, []string{identity, list}},
		{[]string{byProxy + "|offered limits=n"}, 50_000, []string{name, accept}},
		{[]string{byProxy + "|Name for=ann"}, 50_000, nil},
		{[]string{byProxy + "|Name for=ann"}, 30_000, []string{docs}},
		{[]string{byProxy + "|Name for=ann", ""}, 50_000, []string{phrase}},
	} {
		f := newRelay(t)
		f.state.freeBytes, f.onTerminal = tt.free*mib, true
		for _, answers := range tt.runs {
			f.changes(answers)
		}
		_, end, _ := strings.Cut(f.out.String(), "== Is everything all right? ==")
		for _, text := range []string{address, identity, name, accept, list, docs, phrase} {
			if strings.Contains(end, text) != slices.Contains(tt.want, text) {
				t.Errorf("after %q, the end is wrong about %q, want only %q:%s", tt.runs, text, tt.want, end)
			}
		}
	}
}
