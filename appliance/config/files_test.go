//go:build linux

// Only the relay has these settings.

package config

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

// docs/files.md contains the table of files between two marks.
func TestDocsFiles(t *testing.T) {
	const file, begin, end = "../../docs/files.md", "<!-- files -->\n", "<!-- end of files -->\n"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(text), begin)
	got, after, ended := strings.Cut(rest, end)
	if !found || !ended {
		t.Fatalf("docs/files.md does not contain the marks %q and %q", begin, end)
	}
	want := filesMarkdown()
	if *update {
		if err := os.WriteFile(file, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Errorf("docs/files.md differs from relayfile.All. To update it, run\n\tgo test ./appliance/config -run TestDocs -update\nIt must contain\n%s", want)
	}
}

func filesMarkdown() string {
	yesNo := map[bool]string{true: "yes", false: "no"}
	var own, local, named strings.Builder
	for _, f := range relayfile.All() {
		entry := "no"
		if f.Entry != "" {
			entry = "`" + f.Entry + "`"
		}
		cells := fmt.Sprintf("`%s` | %s | %s | %s | %s |\n", f.Name, f.Description, yesNo[f.Secret], yesNo[f.Needed], entry)
		switch {
		case f.Setting == "" && f.Entry == "" && !f.Secret && !f.Needed:
			fmt.Fprintf(&local, "| `%s` | %s |\n", f.Name, f.Description)
		case f.Setting == "":
			own.WriteString("| " + cells)
		case f.Parameter == "":
			fmt.Fprintf(&named, "| `%s` | %s", f.Setting, cells)
		default:
			fmt.Fprintf(&named, "| `%s` in `%s` | %s", f.Parameter, f.Setting, cells)
		}
	}
	const columns = "content | secret | needed on another machine | in a whole backup |\n|---|---|---|---|---|"
	return "\n## In the data folder\n\n| name | " + columns + "\n" + own.String() +
		"\nThe following files are not secret. A new machine does not need them, so they are in no backup.\n\n| name | content |\n|---|---|\n" + local.String() +
		"\n## Files that settings name\n\nThese files can be anywhere, because a setting has their path.\n\n| setting | name of a copy | " + columns + "---|\n" + named.String() + "\n"
}

func TestTheCAFileOfARedisURL(t *testing.T) {
	f := relayfile.All()[slices.IndexFunc(relayfile.All(), func(f relayfile.File) bool { return f.Parameter == "caFile" })]
	for _, tt := range []struct{ engine, url, path, moved string }{
		{"redis", "rediss://:word@h?caFile=/etc//ca.pem&db=2", "/etc/ca.pem", "rediss://:word@h?caFile=/new+disk/%241.pem&db=2"},
		{"redis", "h:6380?tls=true&caFile=/a&caFile=%2Fb+c", "/b c", "h:6380?tls=true&caFile=/new+disk/%241.pem&caFile=/new+disk/%241.pem"},
		{"redis", "rediss-sentinel://a,b/0?caFile=/ca.pem#mail", "/ca.pem", "rediss-sentinel://a,b/0?caFile=/new+disk/%241.pem#mail"},
		{"redis", "rediss://h", "", ""},
		{"redis", "rediss://h?caFile=ca.pem", "", ""},
		{"redis", "redis://h?caFile=/ca.pem", "", ""},
		{"bolt", "rediss://h?caFile=/ca.pem", "", ""},
	} {
		if got := f.Path(Config{Engine: tt.engine, RedisURL: tt.url}, nil); got != tt.path {
			t.Errorf("%s with %s: Path = %q, want %q", tt.engine, tt.url, got, tt.path)
		}
		if got := f.WithPath(tt.url, "/new disk/$1.pem"); tt.path != "" && got != tt.moved {
			t.Errorf("%s: WithPath = %q, want %q", tt.url, got, tt.moved)
		}
	}
}
