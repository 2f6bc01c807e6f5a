package sendcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestAttachExpandsPatternsOnWindows(t *testing.T) {
	folder := t.TempDir()
	t.Chdir(folder)
	t.Setenv("USERPROFILE", folder)
	for _, name := range []string{"b.jpg", "A.JPG", "a[1].png", "a1.png", "hidden.jpg", "notes", `old.jpg\c.jpg`} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(name), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	hidden, _ := syscall.UTF16PtrFromString("hidden.jpg")
	if err := syscall.SetFileAttributes(hidden, syscall.FILE_ATTRIBUTE_HIDDEN); err != nil {
		t.Fatal(err)
	}
	for pattern, want := range map[string]string{
		"*.jpg": "A.JPG b.jpg", folder + `\?.jpg`: "A.JPG b.jpg", `\\?\` + folder + `\b.jpg`: "b.jpg", `~\b.*`: "b.jpg", "*/c.jpg": "c.jpg",
		"a[1].png": "a[1].png", "a[1].*": "a[1].png", "hidden.jpg": "hidden.jpg", "*.*": "A.JPG a1.png a[1].png b.jpg notes",
		"*.gif": "no file matches *.gif",
	} {
		paths, err := expandPatterns([]string{pattern})
		var got []string
		for _, path := range paths {
			got = append(got, filepath.Base(path))
		}
		if _, errRead := readDraft(t, new("look"), []string{pattern}); (errRead == nil) != (err == nil) {
			t.Errorf("%s: reading the files gives %v, want %v", pattern, errRead, err)
		}
		if err != nil {
			got = append(got, err.Error())
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", pattern, got, want)
		}
	}
}

func TestAFurtherWordFollowsTheLastMatchOnWindows(t *testing.T) {
	t.Chdir(tree(t, "a.jpg", "b.png"))
	for word, want := range map[string]string{"b.png": "--attach=b.png", "why?": "why?", "*.png": "is ambiguous"} {
		l, err := ReadLine([]string{"send", "ann", "--attach", "*.jpg", word}, func(string) bool { return true })
		if got := fmt.Sprint(l.Words, err); !strings.Contains(got, " "+want) {
			t.Errorf("%s: got %s, want %s", word, got, want)
		}
	}
}
