//go:build unix

package paths_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// Wine only pretends to make symbolic links, and Windows needs a privilege for them.

// enterTree changes into a new folder with some links, and returns its real path.
func enterTree(t *testing.T) string {
	root, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(root)
	if err := os.MkdirAll("data/inner", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(
		os.WriteFile("data/file", nil, 0o600), os.Symlink("data", "link"), os.Symlink("data/file", "file-link"),
		os.Symlink("gone", "dangling"), os.Symlink(root+"/data", "data/back"), os.Symlink(root, "data/out"), os.Symlink("loop", "loop"),
	); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestResolveFollowsLinksAsFarAsAPathExists(t *testing.T) {
	root := enterTree(t)
	for path, want := range map[string]string{
		"data": "/data", "link": "/data", "link/": "/data", "file-link": "/data/file", "link/missing/deeper": "/data/missing/deeper",
		"data/back/back/inner": "/data/inner", "dangling": "/dangling", "dangling/x": "/dangling/x", "loop/x": "/loop/x", ".": "",
	} {
		for _, given := range []string{path, root + "/" + path} {
			if got := paths.Resolve(given); got != root+want {
				t.Errorf("Resolve(%q) = %s, want %s", given, got, root+want)
			}
		}
	}
}

func TestBelowKnowsAFolderUnderEachName(t *testing.T) {
	root := enterTree(t)
	for _, tt := range []struct{ folder, path, want string }{
		{"data", "data", "."},
		{"data", "link/file", "file"},
		{"link", "data/inner/missing", "inner/missing"},
		{"data", "data/back/file", "back/file"},
		{"data", "data/out/elsewhere", "out/elsewhere"},
		{"link/missing", "data/missing/x", "x"},
		{"data", "data2/file", ""},
		{"data", "data/../other", ""},
		{"data/inner", "data", ""},
		{"gone", "dangling/x", ""},
	} {
		if got, ok := paths.Below(root+"/"+tt.folder, root+"/"+tt.path); got != tt.want || ok != (tt.want != "") {
			t.Errorf("Below(%s, %s) = %q, %t; want %q", tt.folder, tt.path, got, ok, tt.want)
		}
	}
	if got, ok := paths.Below(root, "data"); ok {
		t.Errorf("Below = %q for a relative path, want no match", got)
	}
}

func TestCutFolderReadsOnlyTheText(t *testing.T) {
	enterTree(t)
	for _, tt := range []struct{ folder, path, want string }{
		{"/srv/mail/", "/srv/mail/a/b", "a/b"},
		{"/srv/mail", "/srv/mail", ""},
		{"/srv/mail", "/srv/mail2/a", ""},
		{"/srv/mail", "/srv/mail/../a", ""},
		{"data", "link/file", ""},
		{"", "./a", ""},
	} {
		if got, ok := paths.CutFolder(tt.folder, tt.path); ok != (tt.want != "") || ok && got != tt.want {
			t.Errorf("CutFolder(%s, %s) = %q, %t; want %q", tt.folder, tt.path, got, ok, tt.want)
		}
	}
}

func TestOnlyWhatExistsIsTheSame(t *testing.T) {
	enterTree(t)
	for _, tt := range []struct {
		a, b string
		want bool
	}{{"data", "link", true}, {"file-link", "link/file", true}, {"data", "data/inner", false}, {"gone", "gone", false}, {"", ".", false}} {
		if got := paths.Same(tt.a, tt.b); got != tt.want {
			t.Errorf("Same(%q, %q) = %t, want %t", tt.a, tt.b, got, tt.want)
		}
	}
	if paths.Exists("dangling") || !paths.IsTaken("dangling") || paths.IsTaken("gone") {
		t.Error("a link that leads nowhere must not exist, and must take its name")
	}
}
