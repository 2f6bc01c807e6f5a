//go:build linux

// Only the relay has these settings.

package config_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

// loadFile loads a settings file in a home folder. A store has mail if its database has a byte, and Redis is down.
func loadFile(t *testing.T, home, text string, environ ...string) config.Loaded {
	t.Helper()
	t.Setenv("HOME", home)
	f, err := envfile.Parse(filepath.Join(home, ".config/holdmail/holdmail.env"), []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := config.Sources{File: f, Environ: append(environ, "HOME="+home), IsEmpty: func(c config.Config) (bool, error) {
		if c.Engine == "redis" {
			return false, errors.New("unreachable")
		}
		mail, _ := os.ReadFile(filepath.Join(c.DataFolder, config.DatabaseName))
		return len(mail) == 0, nil
	}}.Load()
	if err != nil {
		t.Fatal(err)
	}
	return loaded
}

func putMail(t *testing.T, folder string, age time.Duration) {
	t.Helper()
	file, written := filepath.Join(folder, config.DatabaseName), time.Now().Add(-age)
	if err := os.MkdirAll(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("mail"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(file, written, written); err != nil {
		t.Fatal(err)
	}
}

func TestMailStaysWhereSystemdsReadingHasPutIt(t *testing.T) {
	const standard = ".local/state/holdmail"
	for text, literal := range map[string]string{
		"HOLDMAIL_DATA=@/mail # my disk": "mail # my disk",
		"HOLDMAIL_DATA=~/mail":           "~/mail",
		"HOLDMAIL_DATA=$HOME/mail":       "$HOME/mail",
		"export HOLDMAIL_DATA=@/mail":    standard,
		"\ufeffHOLDMAIL_DATA=@/mail":     standard,
		"X=\xe9\nHOLDMAIL_DATA=@/mail":   standard,
		"# D:\\\nHOLDMAIL_DATA=@/mail":   standard,
	} {
		home := t.TempDir()
		text = strings.ReplaceAll(text, "@", home)
		check := func(when, folder, problem string) {
			t.Helper()
			l := loadFile(t, home, text)
			for _, p := range l.Problems {
				if want := strings.Contains(p, "holdmail config set"); l.HasRemedy[p] != want {
					t.Errorf("%q %s: HasRemedy is %t for %q", text, when, !want, p)
				}
			}
			said := strings.Join(slices.DeleteFunc(l.Problems, func(p string) bool { return !strings.Contains(p, "HOLDMAIL_DATA") }), "")
			if l.Config.DataFolder != filepath.Join(home, folder) || !strings.Contains(said, problem) || problem == "" && said != "" {
				t.Errorf("%q %s: %q, %q; want %q, %q", text, when, l.Config.DataFolder, said, folder, problem)
			}
		}
		check("without mail", "mail", "")
		putMail(t, filepath.Join(home, literal), time.Hour)
		check("with mail", literal, "so it stays there")
		putMail(t, filepath.Join(home, "mail"), 2*time.Hour)
		check("with older mail where it is meant", literal, "so it stays there")
		putMail(t, filepath.Join(home, "mail"), 0)
		check("with newer mail where it is meant", "mail", "which the relay does not use")
	}
}

// starts returns the store of each start with one of the texts, after a relay has left an empty database.
func starts(t *testing.T, texts ...string) (stores []string) {
	home := t.TempDir()
	folder := filepath.Join(home, ".local/state/holdmail")
	putMail(t, folder, time.Hour)
	if err := os.Truncate(filepath.Join(folder, config.DatabaseName), 0); err != nil {
		t.Fatal(err)
	}
	for _, text := range texts {
		l := loadFile(t, home, text)
		if err := l.Remember(); err != nil {
			t.Fatal(err)
		}
		stores = append(stores, strings.TrimPrefix(l.Config.Store(), home))
	}
	return stores
}

func TestTheStoreChangesOnlyWithTheFile(t *testing.T) {
	const (
		standard, local = "/.local/state/holdmail", "redis://localhost:6379"
		folder, engine  = "export HOLDMAIL_DATA=~/mail", "export ARCHON_DIDCOMM_DB=redis"
		server          = "ARCHON_DIDCOMM_DB=redis\nexport ARCHON_REDIS_URL=redis://other"
	)
	for _, tt := range [][2][]string{
		{{folder, folder}, {standard, standard}}, // an earlier version has run with this line
		{{engine, engine}, {standard, standard}},
		{{server, server}, {local, local}},
		{{"", folder, folder}, {standard, "/mail", "/mail"}},
		{{"", engine, engine}, {standard, local, local}},
		{{"", server, server}, {standard, "redis://other", "redis://other"}},
		{{strings.Replace(server, "export ", "", 1), server}, {"redis://other", "redis://other"}},
	} {
		if got := starts(t, tt[0]...); !slices.Equal(got, tt[1]) {
			t.Errorf("%q: %q, want %q", tt[0], got, tt[1])
		}
	}
}

func TestARelayWithRedisKeepsItsDataFolder(t *testing.T) {
	home := t.TempDir()
	standard := filepath.Join(home, ".local/state/holdmail")
	putMail(t, standard, 0)
	if l := loadFile(t, home, "ARCHON_DIDCOMM_DB=redis\nexport HOLDMAIL_DATA=/srv/mail"); l.Config.DataFolder != standard || len(l.Problems) != 1 {
		t.Errorf("folder %q, problems %q", l.Config.DataFolder, l.Problems)
	}
}

func TestAMalformedURLShowsNoPassword(t *testing.T) {
	for _, url := range []string{
		":secret@localhost:6379/2", "redis://:secret", "redis://:secret/1@localhost", "redis://user:secret", "http://secret@localhost",
		"redis-sentinel://a:1,b/3?sentinelPassword=secret", "redis-sentinel://a/3?sentinelPassword=x@secret",
	} {
		if _, _, err := config.Load(config.Flags{}, []string{"HOME=/", "ARCHON_REDIS_URL=" + url}); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestMailStaysUnderAPathThatIsRefusedNow(t *testing.T) {
	home := t.TempDir()
	putMail(t, filepath.Join(home, "%h/mail"), 0)
	if l := loadFile(t, home, "HOLDMAIL_DATA=%h/mail"); l.Config.DataFolder != filepath.Join(home, "%h/mail") || len(l.Problems) != 1 {
		t.Errorf("folder %q, problems %q", l.Config.DataFolder, l.Problems)
	}
}

func TestMailStaysInTheFileIfSystemdHasIgnoredTheEngine(t *testing.T) {
	home := t.TempDir()
	putMail(t, filepath.Join(home, ".local/state/holdmail"), 0)
	if l := loadFile(t, home, "export ARCHON_DIDCOMM_DB=redis"); l.Config.Engine != "bolt" || !strings.Contains(fmt.Sprint(l.Problems), "holdmail migrate") {
		t.Errorf("engine %q, problems %q", l.Config.Engine, l.Problems)
	}
}

func TestTheEnvironmentOverridesTheFileUnlessItComesFromThere(t *testing.T) {
	for variable, want := range map[string]struct {
		port     uint16
		problems int
	}{
		"ARCHON_DIDCOMM_PORT=":          {1, 0},
		"ARCHON_DIDCOMM_PORT=1 # first": {1, 0},
		"ARCHON_DIDCOMM_PORT=2":         {2, 1},
	} {
		if l := loadFile(t, t.TempDir(), "ARCHON_DIDCOMM_PORT=1 # first", variable); l.Config.Port != want.port || len(l.Problems) != want.problems {
			t.Errorf("%q: port %d, problems %q; want %+v", variable, l.Config.Port, l.Problems, want)
		}
	}
}

func TestAPathOfTheEnvironmentThatLooksLikeAMistakeIsNamed(t *testing.T) {
	for _, value := range []string{"/mail # my disk", "/mail ", "$STATE/mail", "~ann/mail"} {
		_, warnings, err := config.Load(config.Flags{}, []string{"HOME=/home/ann", "HOLDMAIL_DATA=" + value})
		if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "HOLDMAIL_DATA") {
			t.Errorf("%q: warnings %q, %v", value, warnings, err)
		}
	}
	if c, warnings, err := config.Load(config.Flags{}, []string{"HOME=/home/ann", "HOLDMAIL_DATA=~/mail"}); c.DataFolder != "/home/ann/mail" || warnings != nil {
		t.Errorf("~/mail is %q, with %q, %v", c.DataFolder, warnings, err)
	}
}

func TestSettingsShowTheirOriginAndNoSecret(t *testing.T) {
	home := t.TempDir()
	const redis = "ARCHON_REDIS_URL=redis-sentinel://:secret@h/0?sentinelPassword=secret#name # ours"
	l := loadFile(t, home, "\n"+redis+"\nARCHON_DIDCOMM_MAX_TOTAL_BYTES=1000000", "HOLDMAIL_LOG_LEVEL=warn")
	for _, want := range []config.Setting{
		{Name: "ARCHON_REDIS_URL", Value: "redis-sentinel://h/0#name", From: l.Config.File + ", line 2"},
		{Name: "HOLDMAIL_LOG_LEVEL", Value: "warn", From: config.FromEnvironment},
		{Name: "HOLDMAIL_DATA", Value: home + "/.local/state/holdmail", From: config.FromDefault},
		{Name: "ARCHON_DIDCOMM_UPLOAD_LIMIT", Value: "1000000", From: config.FromDefault},
		{Name: "HOLDMAIL_DISK_FLOOR", Value: "32mb", From: config.FromDefault},
	} {
		if !slices.Contains(l.Config.Settings, want) {
			t.Errorf("the settings lack %+v: %+v", want, l.Config.Settings)
		}
	}
}

func TestALineThatMisleadsIsNamed(t *testing.T) {
	for line, want := range map[string]string{
		"HOLDMAIL_MAILBOXES /srv/owners":                "want NAME=value",
		"HOLDMAIL_MAILBOXES: /srv/owners":               "want NAME=value",
		"set HOLDMAIL_MAILBOXES=/srv/owners":            "want NAME=value",
		"[Service]":                                     "want NAME=value",
		`HOLDMAIL_DATA="/srv`:                           "an unclosed quote",
		"HOLDMAIL_DATA=/srvHOLDMAIL_MAILBOXES=/srv/o":   "HOLDMAIL_MAILBOXES has no effect",
		"HOLDMAIL_DATA=/srv\\\nHOLDMAIL_MAILBOXES=/srv": "HOLDMAIL_MAILBOXES has no effect",
		"#HOLDMAIL_HOOK_TTL=1HOLDMAIL_MAILBOXES=/srv/o": "HOLDMAIL_MAILBOXES has no effect",
		"Environment=HOLDMAIL_MAILBOXES=/srv/o":         "HOLDMAIL_MAILBOXES has no effect",
		"HOLDMAIL_DATA=/caf\xe9":                        "not UTF-8",
		"HOLDMAIL_DATA=/home/$USER/mail":                "$USER",
		"HOLDMAIL_DATA=/mnt/mail ; my disk":             "is part of the name",
		`HOLDMAIL_DATA=/mnt/mail"`:                      "is part of the name",
		"HOLDMAIL_MAILBOX=/srv/o":                       "did you mean HOLDMAIL_MAILBOXES?",
		"holdmail_mailboxes=/srv/o":                     "did you mean HOLDMAIL_MAILBOXES?",
		"HOLDMIAL_MAILBOXES=/srv/o":                     "did you mean HOLDMAIL_MAILBOXES?",
		"HOLDMAIL_PORT=1":                               "did you mean ARCHON_DIDCOMM_PORT?",
		"PORT=1":                                        "did you mean ARCHON_DIDCOMM_PORT?",
		"HOLDMAIL_PULL_TO=http://h":                     "pull.env",
		"HOLDMAIL_ENV_FILE=/etc/other":                  "HOLDMAIL_ENV_FILE has no effect",
		"ALL_PROXY=socks5h://h:1":                       "ALL_PROXY has no effect",
		"Https_Proxy=http://h":                          "Https_Proxy is not a setting",
		"SSL_CERT_FILE=~/ca.pem":                        "no home folder",
		"HOLDMAIL_MAILBOXES=did:key:z6Mk":               "did:key",
		"ARCHON_DIDCOMM_PORT=x":                         `ARCHON_DIDCOMM_PORT (--port) is "x"`,
		"HOLDMAIL_PROXY_PROTOCOL=on":                    "HOLDMAIL_TRUSTED_PROXIES",
		"HOLDMAIL_DATA=~/mail":                          "no home folder",
		"HOLDMAIL_DATA=$STATE_DIRECTORY/mail":           "write the full path",
		"A=" + strings.Repeat("1", 1<<17):               "too long",
	} {
		f, err := envfile.Parse("/etc/f", []byte("GOMAXPROCS=1\n"+line+"\nHTTPS_PROXY=http://h\n"))
		said := fmt.Sprint(err)
		if err == nil {
			loaded, err := config.Sources{File: f, Environ: []string{"HOME=/root"}}.Load()
			said = fmt.Sprint(loaded.Problems, err)
		}
		if !strings.Contains(said, "/etc/f, line 2") || !strings.Contains(said, want) || strings.Contains(said, "line 1") || strings.Contains(said, "line 3") {
			t.Errorf("%.60q: %.300s; want line 2 and %q", line, said, want)
		}
	}
}
