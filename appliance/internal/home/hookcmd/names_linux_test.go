package hookcmd

import "testing"

func TestEachNameHasItsOwnSecret(t *testing.T) {
	f, names := newHookFolder(t, ""), []string{"git", "Git", "git.", "nul"}
	for _, name := range names {
		if err := f.add(name, "of "+name); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range names {
		f.wantSecret(name, "of "+name)
	}
}
