//go:build wine

package wine

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// example returns the first block of code below a heading of docs/desktops.md.
func example(t *testing.T, heading string) string {
	t.Helper()
	page, err := os.ReadFile("../../../../../docs/desktops.md")
	must(t, err)
	_, section, _ := strings.Cut(string(page), "# "+heading+"\n")
	parts := strings.SplitN(section, "```", 3)
	if len(parts) < 3 || strings.Contains(parts[0], "\n#") {
		t.Fatalf("docs/desktops.md has no block of code below %q", heading)
	}
	_, code, _ := strings.Cut(parts[1], "\n")
	return code
}

const exampleBody = `{"who":"Jürgen \"門\" & 100% 𝄞"}`

func TestTheBatchFileOfTheDocsSavesEachBody(t *testing.T) {
	const folder = `C:\Ann Lee (home)\`
	t.Cleanup(func() { must(t, os.RemoveAll(onDriveC(folder))) })
	script := newWindows(t).write(folder+"on-event.bat", []byte(strings.ReplaceAll(example(t, "A batch file"), "\n", "\r\n")))
	home, _, hook := pairedHome(t, script)
	for _, body := range []string{exampleBody, "ring"} {
		post(t, hook, body+"\r\n", nil)
		home.run("pull", "--once")
	}
	if got, err := os.ReadFile(onDriveC(folder + "events.txt")); !strings.Contains(string(got), exampleBody) || !strings.Contains(string(got), "ring") {
		t.Errorf("events.txt has %q, %v", got, err)
	}
	if log := home.run("hook", "log", "--json"); strings.Count(log, `"status":200`) != 2 {
		t.Errorf("want two accepted deliveries:\n%s", log)
	}
}

func TestHookNewAndDoctorNameOnlyAWrongEncoding(t *testing.T) {
	const folder = `C:\Encodings\`
	t.Cleanup(func() { must(t, os.RemoveAll(onDriveC(folder))) })
	home, _, _ := pairedHome(t, "3000")
	for i, tt := range []struct{ name, saved, want string }{
		{"a.bat", example(t, "A batch file"), ""},
		{"a.ps1", example(t, "A PowerShell script"), ""},
		{"b.bat", "\xff\xfee\x00c\x00h\x00o\x00", "is saved as UTF-16"},
		{"b.ps1", "'Tür'", "is saved as UTF-8 without"},
	} {
		script, hooks := home.write(folder+tt.name, []byte(tt.saved)), fmt.Sprint("--hooks=", folder, i)
		_, warnings, err := home.try("hook", "new", "door", "--to", script, hooks)
		must(t, err)
		report, _, _ := home.try("doctor", "home", hooks) // a wrong encoding makes it fail
		for _, output := range []string{warnings, report} {
			if !strings.Contains(output, tt.want) || strings.Contains(output, "UTF-") != (tt.want != "") {
				t.Errorf("%s: want %q in\n%s", tt.name, tt.want, output)
			}
		}
	}
	home.env = append(home.env, "HOLDMAIL_PULL_EXEC="+folder+"b.bat")
	if _, warnings, err := home.try("hook", "new", "bell"); err != nil || !strings.Contains(warnings, "is saved as UTF-16") {
		t.Errorf("a hook without a target of its own: %v\n%s", err, warnings)
	}
}

// release writes an archive with one program into a folder, and its checksum. pack is a command that makes the archive.
func release(t *testing.T, folder, program, content, archive string, pack ...string) {
	t.Helper()
	source := t.TempDir()
	must(t, os.Mkdir(source+"/holdmail", 0o700))
	must(t, os.WriteFile(source+"/holdmail/"+program, []byte(content), 0o755))
	cmd := exec.Command(pack[0], pack[1:]...)
	cmd.Dir = source
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	packed, err := os.ReadFile(filepath.Join(source, archive))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(folder, archive), packed, 0o600))
	must(t, os.WriteFile(folder+"/SHA256SUMS", fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(packed), archive), 0o600))
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("%s has %q, %v; want %q", path, got, err, want)
	}
}

// The lines run on Linux, without sudo and with another folder for the program.
func TestTheLinesForMacOSReplaceTheFileOfTheProgram(t *testing.T) {
	const archive = "holdmail-macos-arm64.tar.gz"
	folder := t.TempDir()
	lines := strings.NewReplacer("sudo ", "", "/usr/local/bin", "bin", "shasum -a 256", "sha256sum").Replace(example(t, "Install on macOS"))
	install := func() error {
		cmd := exec.Command("sh", "-c", lines)
		cmd.Dir, cmd.Stderr = folder, t.Output()
		return cmd.Run()
	}
	for _, version := range []string{"old", "new"} {
		release(t, folder, "holdmail", version, archive, "tar", "-czf", archive, "holdmail")
		must(t, install())
		must(t, os.Link(folder+"/bin/holdmail", folder+"/"+version))
	}
	wantContent(t, folder+"/old", "old") // the file that has run was not rewritten
	release(t, folder, "holdmail", "damaged", archive, "tar", "-czf", archive, "holdmail")
	must(t, os.WriteFile(folder+"/SHA256SUMS", fmt.Appendf(nil, "%064d  %s\n", 0, archive), 0o600))
	if install() == nil {
		t.Error("a wrong checksum does not stop the lines")
	}
	wantContent(t, folder+"/bin/holdmail", "new")
}
