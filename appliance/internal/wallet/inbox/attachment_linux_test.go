package inbox_test

import (
	"path/filepath"
	"testing"
)

func TestLinuxKeepsTheNamesThatWindowsReserves(t *testing.T) {
	folder := t.TempDir()
	for _, name := range []string{"nul", "aux.txt", "AUX.txt"} {
		if got, err := saveFile(folder, name, []byte(name)); err != nil || filepath.Base(got) != name {
			t.Errorf("%s is saved as %s, %v", name, got, err)
		}
	}
}
