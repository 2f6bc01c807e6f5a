//go:build slow

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"
)

// tab is a tab of a browser, in which mail.test leads to loopback. browsers/main.mjs has its tasks.
type tab struct {
	tasks     *json.Encoder
	answers   *json.Decoder
	log       *output
	downloads string // the folder
	driver    int    // the id of the process that has started the browser
	inOrder   bool   // a form posts one plain envelope at a time, so that a test knows which post comes next
}

var installDriver = sync.OnceValue(func() error { return npmInstallIn("browsers") })

// inEachBrowser runs a test with the name of each browser's program.
func inEachBrowser(t *testing.T, test func(t *testing.T, browser string)) {
	for _, browser := range sized([]string{"chromium"}, []string{"chromium", "firefox-esr"}) {
		t.Run(browser, func(t *testing.T) { test(t, browser) })
	}
}

// openTab starts a browser on a machine; nil is this one. An uncaught exception of a page fails the test.
func openTab(t testing.TB, machine []string, browser string, preferences ...string) *tab {
	t.Helper()
	program(t, "npm")
	if err := installDriver(); err != nil {
		t.Fatal(err)
	}
	b := &tab{log: &output{}, downloads: t.TempDir()}
	node := onMachine(machine, exec.Command(program(t, "node"), append([]string{"browsers/main.mjs", program(t, browser)}, preferences...)...))
	node.Env, node.Stderr = append(os.Environ(), "LC_ALL=C.UTF-8", "DOWNLOADS="+b.downloads), b.log
	in, errIn := node.StdinPipe()
	out, errOut := node.StdoutPipe()
	if err := errors.Join(errIn, errOut, node.Start()); err != nil {
		t.Fatal(err)
	}
	b.tasks, b.answers, b.driver = json.NewEncoder(in), json.NewDecoder(out), node.Process.Pid
	t.Cleanup(func() {
		defer node.Wait()
		defer in.Close()
		if uncaught := b.do(t, "exceptions"); uncaught != "" {
			t.Errorf("the page has thrown %s", uncaught)
		}
	})
	return b
}

func (b *tab) do(t testing.TB, task string, args ...string) string {
	t.Helper()
	var answer struct{ Value, Error string }
	if err := errors.Join(b.tasks.Encode(append([]string{task}, args...)), b.answers.Decode(&answer)); err != nil || answer.Error != "" {
		t.Fatalf("%s %.200q: %s %v\n%s", task, args, answer.Error, err, b.log)
	}
	return answer.Value
}

// text returns what a person sees of the elements of a selector.
func (b *tab) text(t testing.TB, selector string) string {
	t.Helper()
	const script = `[...document.querySelectorAll(%q)].filter((e) => e.checkVisibility()).map((e) => e.innerText || e.value).join('|')`
	return b.do(t, "evaluate", fmt.Sprintf(script, selector))
}

// sees waits until the elements of a selector show each of the texts.
func (b *tab) sees(t testing.TB, selector string, texts ...string) {
	t.Helper()
	for _, want := range texts {
		eventually(t, 3*time.Minute, func() (bool, string) {
			got := b.text(t, selector)
			return strings.Contains(got, want), fmt.Sprintf("%s shows %q, want %q", selector, got, want)
		})
	}
}

// write opens the form of a link, and fills it in.
func (b *tab) write(t testing.TB, link, text string, files ...string) {
	t.Helper()
	b.do(t, "open", link)
	b.sees(t, "form", "Your message")
	if b.inOrder {
		b.do(t, "evaluate", "Flight.maxPosts = 1; delete window.CompressionStream")
	}
	b.do(t, "click", "#text")
	b.do(t, "type", text)
	if len(files) > 0 {
		b.do(t, "choose", files...)
	}
}

// click clicks a button of the form, waits for its work, and checks what the page then reports.
func (b *tab) click(t testing.TB, button string, report ...string) {
	t.Helper()
	b.do(t, "click", button)
	b.sees(t, "fieldset:enabled", "Your message")
	got := b.text(t, "#status")
	for _, want := range report {
		if !strings.Contains(got, want) {
			t.Fatalf("after a click on %s the page reports %q, want %q", button, got, want)
		}
	}
}

func (p *penPal) link(t testing.TB) string {
	t.Helper()
	return strings.TrimSpace(p.must(t, "identity", "show", "--link"))
}
