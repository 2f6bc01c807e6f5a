//go:build !linux

package hookcmd

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
)

func TestANewHookReplacesNoSecret(t *testing.T) {
	f := newHookFolder(t, "")
	if err := errors.Join(f.add("git", "one"), f.add("console", "two"), f.add("nullable.v1", "two")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"Git", "git.", "nul", "AUX.txt", "com1", "NULLAB~1.V1"} {
		if err := f.add(name, "other"); err == nil || !strings.Contains(err.Error(), "choose another name") {
			t.Errorf("%s: got %v", name, err)
		}
	}
	f.wantSecret("git", "one")
}

func TestHooksOfAnEditedFileShareNoSecret(t *testing.T) {
	for _, name := range []string{"Git", "git."} {
		f := newHookFolder(t, "git 1\n"+name+" 2\n")
		if err := f.setSecret("git", "one"); err != nil {
			t.Fatal(err)
		}
		if err := f.setSecret(name, "two"); err == nil {
			t.Errorf("%s got a secret", name)
		}
		f.wantSecret("git", "one")
		f.write("hooks", "git 1 verify=github\n"+name+" 2 verify=github\n")
		if hooks, err := hookfile.Read(f.hooks); err == nil || !strings.Contains(err.Error(), "rename") {
			t.Errorf("read %+v, %v", hooks, err)
		}
	}
}
