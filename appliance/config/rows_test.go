//go:build linux

// Only the relay has these settings.

package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

// stores reports whether the setting with index i accepts a text, and then has want in its field.
func stores(i int, text, want string) bool {
	var c Config
	return settings(&c)[i].set(text) && strings.Contains(fmt.Sprintf("%#v", c), fmt.Sprintf("%q", want))
}

func TestARowSaysAPathIfItsParserResolvesOne(t *testing.T) {
	t.Chdir("/")
	for i, s := range settings(new(Config)) {
		want, word := plain, "neither anyPath nor absolutePath"
		switch {
		case stores(i, "folder/file", "/folder/file"):
			want, word = anyPath, "anyPath"
		case stores(i, "/other/../folder/file", "/folder/file"), s.holds.has(password): // the path of Redis's socket is not cleaned
			want, word = absolutePath, "absolutePath"
		}
		if got := s.holds & (anyPath | absolutePath); got != want {
			t.Errorf("%s: by its parser the row must say %s; a parser for a path calls setPath", s.env, word)
		}
	}
}

func TestARowSaysASecretIfItsValueMayHaveOne(t *testing.T) {
	const login = "://ann:word@host.example/0"
	secretWord := regexp.MustCompile(`(?i)secret|passw(or)?d|passphrase|_(TOKEN|KEY)\b`)
	for _, s := range settings(new(Config)) {
		switch {
		case s.holds.has(secret | password | codes), s.holds.has(anyPath):
		case secretWord.MatchString(s.env + " " + s.help):
			t.Errorf("%s: its name or its help speaks of a secret, so the row must say secret", s.env)
		case (s.set("https"+login) || s.set("redis"+login)) && strings.Contains(s.want, "URL"):
			t.Errorf("%s: it accepts a URL with a password, so the row must say secret or password", s.env)
		case s.want == setupCodes(nil).want:
			t.Errorf("%s: it accepts setup codes, so the row must say codes", s.env)
		}
	}
}

// A path that relayfile.All lacks is in no backup, and a restore takes it for a socket.
func TestEveryPathIsTheDataFolderOrASocketOrHasAFile(t *testing.T) {
	for i, s := range settings(new(Config)) {
		isSocket := !s.set("/" + strings.Repeat("a", maxSocketPath))
		if !s.isPath() || isSocket || s.holds.has(password) || s.env == "HOLDMAIL_DATA" {
			continue
		}
		row := slices.IndexFunc(relayfile.All(), func(f relayfile.File) bool { return f.Setting == s.env })
		if row < 0 {
			t.Errorf("%s names a file, but relayfile.All has no row for it", s.env)
			continue
		}
		var c Config
		if !settings(&c)[i].set("/folder/file") || relayfile.All()[row].Path(c, nil) != "/folder/file" {
			t.Errorf("%s names a file, but Config.Files has no entry for it", s.env)
		}
	}
}

func TestOnlyAPathIsResolvedAndOnlyASecretIsHidden(t *testing.T) {
	t.Chdir("/")
	for _, tt := range []struct{ name, value, want string }{
		{"HOLDMAIL_ACME_CA", "ca.pem", "/ca.pem"},
		{"HOLDMAIL_LISTEN_UNIX", "mail.sock", "/mail.sock"},
		{"HOLDMAIL_CONTROL", "off", "off"},
		{"HOLDMAIL_BASE_PATH", "/mail", "/mail"},
		{"HOLDMAIL_CONTROL_GROUP", "Kitchen", "Kitchen"},
		{"ARCHON_REDIS_URL", ":word@host:6379", "redis://host:6379"},
	} {
		all := describe(Config{}, Flags{}, map[string]string{tt.name: tt.value}, nil)
		if got := all[slices.Index(Names(), tt.name)].Value; got != tt.want {
			t.Errorf("%s=%s is shown as %q, want %q", tt.name, tt.value, got, tt.want)
		}
	}
}
