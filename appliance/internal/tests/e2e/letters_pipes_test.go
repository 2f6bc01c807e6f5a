package e2e

import (
	"strings"
	"testing"
)

func TestOnlyAPipeThatIsMadeForSendIsRefused(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	ann, ben := newPenPal(t).at(t, r.URL), newPenPal(t).at(t, r.URL)
	ann.must(t, "contact", "add", "ben", string(ben.DID))
	// A shell may be slow to close its end of a pipe, so "late" waits for that.
	const start = `holdmail() { "$0" "$@"; }; echo x >f; printf 'a\nb\n' >list
		late() { pipe=$(readlink /proc/self/fd/0); while ls -l /proc/$$/fd 2>/dev/null | grep -qF "$pipe"; do :; done; exec "$0" "$@"; }; `
	for _, tt := range []struct{ script, refusal, texts string }{
		{`echo data | late send ben hi`, "run: holdmail send ben hi --attach -", ""},
		{`while echo; do sleep 1; done | late send ben -- hi`, "run: holdmail send ben --attach - -- hi", ""},
		{`echo data | late send ben --attach f`, "run: holdmail send ben --attach f -", ""},
		{`echo data | late send ben - --attach f`, "", "data"},
		{`echo data | late send ben "" --attach f && holdmail send ben end`, "", "|end"},
		{`echo data | HOLDMAIL_DELIVERY_ID=1 "$0" send ben hook`, "", "hook"},
		{`cat list | while read -r line; do holdmail send ben "$line"; done`, "", "a|b"},
		{`while read -r line; do holdmail send ben --attach f; done <list && holdmail send ben end`, "", "||end"},
		{`echo data | setsid -w "$0" send ben ssh`, "", "ssh"},
		{`true | { cat; late send ben cron; }`, "", "cron"},
	} {
		shell := ann.command()
		shell.Path, shell.Args = "/bin/sh", []string{"sh", "-c", start + tt.script, tested}
		if _, said, code := outcomeOf(t, shell); (code == 0) != (tt.refusal == "") || !strings.Contains(said, tt.refusal) {
			t.Errorf("%s exits with %d and says %q, want %q", tt.script, code, said, tt.refusal)
		}
		var texts []string
		for _, l := range ben.read(t) {
			texts = append(texts, *l.Text)
		}
		if got := strings.Join(texts, "|"); got != tt.texts {
			t.Errorf("%s sends %q, want %q", tt.script, got, tt.texts)
		}
	}
}
