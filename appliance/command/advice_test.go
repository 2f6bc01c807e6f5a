//go:build linux

package command

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/rogpeppe/go-internal/testscript"
)

var (
	// mention matches the words after holdmail, up to the end of a shell's command, a quotation or a clause.
	mention  = regexp.MustCompile("^(?: \"[^\\n\"]*\"|[^\\n`\"|;&()#,.:]|[,.:][^\\s`\"])*")
	longFlag = regexp.MustCompile(`^--[a-z][a-z0-9-]*`)
	model    = sync.OnceValue(func() *kong.Node { return newParser().Model.Node })
)

// unknownFlags returns the flags that follow holdmail and a command in a text, and that this command lacks.
func unknownFlags(text string) (unknown []string) {
	for _, rest := range strings.Split(text, "holdmail ")[1:] {
		command, words := model(), strings.Fields(mention.FindString(rest))
		for _, word := range words {
			i := slices.IndexFunc(command.Children, func(c *kong.Node) bool { return c.Name == word })
			if i < 0 {
				break
			}
			command = command.Children[i]
		}
		for _, word := range words {
			if flag := longFlag.FindString(word); flag != "" && command != model() && !takesFlag(command, flag[2:]) {
				unknown = append(unknown, command.Path()+" "+flag)
			}
		}
	}
	return unknown
}

func takesFlag(command *kong.Node, name string) bool {
	if command.DefaultCmd != nil {
		command = command.DefaultCmd
	}
	return slices.ContainsFunc(slices.Concat(command.AllFlags(false)...), func(f *kong.Flag) bool { return f.Name == name })
}

func TestUnknownFlags(t *testing.T) {
	for text, want := range map[string]string{
		"run: holdmail remove --archive --older-than 1d --relay http://a.example": "remove --relay",
		`holdmail send ben "Done, at last" --again --often=2`:                     "send --often",
		"holdmail policy archive --relay http://a.example:1 --all":                "policy archive --all",
		`{"a":"start holdmail pull","b":"systemctl --user start"}`:                "",
		"holdmail read --json | jq --unbuffered":                                  "",
		"`holdmail read` lacks `--out`, and holdmail has no --out":                "",
	} {
		if got := strings.Join(unknownFlags(text), ", "); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestEachFlagInTheDocsExists(t *testing.T) {
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/*/*.md"} {
		files, _ := filepath.Glob("../../" + pattern)
		if len(files) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if unknown := unknownFlags(string(text)); err != nil || unknown != nil {
				t.Errorf("%s has the unknown flags %q, %v", file, unknown, err)
			}
		}
	}
}

// flagChecker is a testscript.T that fails a script whose output advises an unknown flag.
type flagChecker struct{ *testing.T }

func (c flagChecker) Run(name string, f func(testscript.T)) {
	c.T.Run(name, func(t *testing.T) { f(flagChecker{t}) })
}

// Verbose keeps all output in the log.
func (flagChecker) Verbose() bool { return true }

func (c flagChecker) Log(args ...any) {
	c.T.Log(args...)
	for line := range strings.Lines(fmt.Sprint(args...)) {
		isScript := strings.HasPrefix(line, "> ") || strings.HasPrefix(line, "# ")
		if unknown := unknownFlags(line); !isScript && unknown != nil {
			c.Errorf("the unknown flags %q are in the output: %s", unknown, line)
		}
	}
}
