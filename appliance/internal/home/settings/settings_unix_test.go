//go:build unix

package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAFolderInUseStaysThoughItLooksLikeOneOfWindows(t *testing.T) {
	home := newHome(t, `HOLDMAIL_PULL_STATE=C:\state`)
	if err := os.Mkdir(filepath.Join(home, "C:state"), 0o700); err != nil {
		t.Fatal(err)
	}
	if c, err := parsePull(t); err != nil || c.State != "C:state" {
		t.Errorf("the folder is %s, %v; want C:state", c.State, err)
	}
}

func TestTheFoldersOfTheFileAddToThePath(t *testing.T) {
	for text, want := range map[string]string{
		"PATH=/a:/bin":                                "/a:/bin:/usr/bin",
		"PATH=~/a::$HOME/b:${HOME}/c:$PATH":           "~/a:~/b:~/c:/usr/bin:/bin",
		`export PATH="${PATH}:/a b" # tools`:          "/usr/bin:/bin:/a b",
		"PATH=/a:$PATH\r\nPATH=/b:$PATH\r\nPATH=\r\n": "/b:/a:/usr/bin:/bin",
		`PATH=/a:"$PATH"`:                             "/a:/usr/bin:/bin",
		"PATH=$NVM_BIN:/a":                            "/a:/usr/bin:/bin",
	} {
		home := newHome(t, text)
		t.Setenv("PATH", "/usr/bin:/bin")
		c, err := parsePull(t)
		got := strings.ReplaceAll(os.Getenv("PATH"), home, "~")
		if err != nil || got != want || (len(c.Problems()) > 0) != strings.Contains(text, "NVM") {
			t.Errorf("%q gives %s, %v, with the problems %v; want %s", text, got, err, c.Problems(), want)
		}
	}
}
