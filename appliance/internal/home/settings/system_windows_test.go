package settings

import (
	"path/filepath"
	"testing"
)

func TestTheStateIsInLocalAppData(t *testing.T) {
	home := newHome(t, "")
	t.Setenv("XDG_STATE_HOME", home)
	if got, err := (Settings{}).StateFolder(""); err != nil || got != filepath.Join(home, `AppData\Local\holdmail`) {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestVariablesIgnoreCase(t *testing.T) {
	home := newHome(t, "holdmail_pull_key=~\\key.json\nHOLDMAIL_PULL_STATE=C:\\overridden\n")
	t.Setenv("Holdmail_Pull_State", `~\state`)
	c, err := parsePull(t)
	if err != nil || c.file.problems != nil || c.Key != home+`\key.json` || c.State != home+`\state` {
		t.Errorf("the key is %s and the state %s; %v, %v", c.Key, c.State, c.file.problems, err)
	}
}
