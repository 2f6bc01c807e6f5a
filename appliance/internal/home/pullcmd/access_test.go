package pullcmd

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

func TestTheServiceNeedsItsFilesAndTheProgramsOfItsHooks(t *testing.T) {
	folder := t.TempDir()
	in := func(name string) string { return filepath.Join(folder, name) }
	h := pull.NewHook("door")
	h.To = []string{"exec:" + in("deploy"), "http://127.0.0.1:3000", "exec:" + in("usual")}
	if err := os.WriteFile(in("hooks"), []byte(h.Line()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	program, _ := os.Executable()
	want := []string{in("deploy"), in("hooks"), in("key"), in("state"), in("usual"), program}
	slices.Sort(want)
	if got := neededFiles(home.Computer{KeyFile: in("key"), Hooks: in("hooks"), State: in("state")}, "exec:"+in("usual")); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
