//go:build slow

package e2e

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// startBot starts the bot of the docs in a person's home, and returns a function that kills it with all its children.
func startBot(t *testing.T, p *penPal) (kill func()) {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/scripts.md")
	found := regexp.MustCompile(`(?s)\n## A bot\n.*?\n((?:    [^\n]*\n)+)`).FindSubmatch(page)
	if found == nil {
		t.Fatalf("the docs have no bot: %v", err)
	}
	return startScript(t, p, string(found[1]))
}

// startScript is like startBot for any script. It shortens each sleep.
func startScript(t *testing.T, p *penPal, script string) (kill func()) {
	t.Helper()
	bot, said := exec.Command("sh", "-c", "sleep() { command sleep 0.2; }\n"+script), &output{}
	bot.Dir, bot.Env = p.home, append(p.command().Env, "PATH="+p.home+":"+os.Getenv("PATH"))
	bot.Stderr, bot.SysProcAttr = said, &syscall.SysProcAttr{Setpgid: true}
	if err := bot.Start(); err != nil {
		t.Fatal(err)
	}
	return func() {
		syscall.Kill(-bot.Process.Pid, syscall.SIGKILL)
		if err := bot.Wait(); bot.ProcessState.Exited() {
			t.Errorf("the bot has ended by itself: %v\n%s", err, said)
		}
	}
}

func TestTheBotOfTheDocsMissesNothingUnderKills(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	p := newPenPal(t).at(t, r.URL, "--fallback", "http://127.0.0.1:"+porttest.Reserved(t)) // each read exits with 75
	handler := []byte("#!/bin/sh\ncat >>handled\n")
	if err := cmp.Or(os.Symlink(tested, filepath.Join(p.home, "holdmail")), writeProgram(filepath.Join(p.home, "handle"), handler)); err != nil {
		t.Fatal(err)
	}
	deep := didcrypt.Basic("", p.DID, "", time.Now())
	deep.Body = []byte(strings.Repeat(`{"a":`, 300) + "1" + strings.Repeat("}", 300)) // more than jq 1.6 parses
	p.gets(t, r, deep, didcrypt.Secret{})
	var missing []string
	random := rand.New(rand.NewPCG(seed(), 0))
	for round := range 50 {
		for range 2 {
			text := fmt.Sprintf("job %d: \\n\n$(exit) %%s *", len(missing))
			missing = append(missing, strconv.Quote(text))
			p.gets(t, r, didcrypt.Basic("", p.DID, text, time.Now()), didcrypt.Secret{})
		}
		if round%10 == 5 {
			p.says(t, 75, []string{"read"}) // the owner looks at the mail
		}
		kill := startBot(t, p)
		time.Sleep(time.Duration(random.IntN(10<<(round%7))) * time.Millisecond) // short runs end in read, and long ones in the handler
		kill()
	}
	defer startBot(t, p)()
	countDown(t, time.Minute, func() (int, string) {
		handled, _ := os.ReadFile(filepath.Join(p.home, "handled"))
		missing = slices.DeleteFunc(missing, func(text string) bool { return bytes.Contains(handled, []byte(text)) })
		return len(missing), fmt.Sprint("the bot has missed ", missing)
	})
}
