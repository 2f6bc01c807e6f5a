package home

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
)

// inFolderWith makes a new folder the current one and the home folder, and puts programs into it.
func inFolderWith(t *testing.T, programs ...string) (folder string) {
	folder = filepath.Join(t.TempDir(), "Ann Lee")
	if err := os.MkdirAll(filepath.Join(folder, "bin"), 0o700); err != nil {
		t.Fatal(err)
	}
	installedtest.SetHome(t.Setenv, folder)
	t.Setenv("PATH", filepath.Join(folder, "bin"))
	t.Chdir(folder)
	for _, name := range programs {
		if err := os.WriteFile(name, nil, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

func TestATypedTargetGetsItsFullForm(t *testing.T) {
	folder := inFolderWith(t, "deploy.bat", "on push.bat", "bin/tool.bat")
	deploy := filepath.Join(folder, "deploy.bat")
	for typed, want := range map[string]string{
		"./deploy.bat": "exec:" + deploy, filepath.FromSlash("./deploy.bat"): "exec:" + deploy,
		"~/deploy.bat": "exec:" + deploy, "deploy.bat": "exec:" + deploy, deploy: "exec:" + deploy, "bin/../deploy.bat": "exec:" + deploy,
		"exec:./deploy.bat": "exec:" + deploy, "exec:~/deploy.bat": "exec:" + deploy, "exec:deploy.bat": "exec:" + deploy,
		"./on push.bat":             "exec:" + filepath.Join(folder, "on push.bat"),
		"exec:tool.bat":             "exec:" + filepath.Join(folder, "bin", "tool.bat"),
		"exec:" + deploy + ".later": "exec:" + deploy + ".later",

		"3000": "http://127.0.0.1:3000", ":3000": "http://127.0.0.1:3000", "3000/{hook}": "http://127.0.0.1:3000/{hook}",
		"localhost:3000/gh": "http://localhost:3000/gh", "localhost/gh": "http://localhost/gh", "127.0.0.1:3000": "http://127.0.0.1:3000",
		"[::1]:3000": "http://[::1]:3000", "nas:8123/api?next=http://a": "http://nas:8123/api?next=http://a",
		"ann:pw@192.168.1.5:80": "http://ann:pw@192.168.1.5:80", "https://app.example/gh": "https://app.example/gh",
	} {
		if got, err := FullTarget(typed); got != want || err != nil {
			t.Errorf("%s = %s, %v; want %s", typed, got, err, want)
		}
	}
}

func TestAnUnclearTargetIsRefused(t *testing.T) {
	inFolderWith(t, "deploy.bat", "8080", "bin/tool.bat")
	for typed, want := range map[string]string{
		"": "want a value", "exec:": "want a value", "./missing": "there is no file", "exec:~/missing": "there is no file",
		"tool.bat": "there is no file", "app.example/gh": "http:// or https://", "./bin": "is a folder", "./deploy.bat --now": "no arguments",
		"8080": "also a file", "0": "from 1 to 65535", "localhost:70000": "from 1 to 65535",
		"app.example:3000": "may need https", "nas:443": "may need https",
	} {
		if got, err := FullTarget(typed); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s = %s, %v; want an error with %q", typed, got, err, want)
		}
	}
}
