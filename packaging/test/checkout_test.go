//go:build box

package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// outside runs a script at the top of this checkout, outside of any box, and returns its output.
func outside(t *testing.T, script string, args ...string) string {
	t.Helper()
	var log strings.Builder
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-euc", script, "sh"}, args...)...)
	cmd.Dir, cmd.Stderr = "../..", &log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", script, err, out, &log)
	}
	return strings.TrimSpace(string(out))
}

// goDownloads returns a folder that has this machine's Go and its checksum, with the names and the modes of the official files.
func goDownloads(t *testing.T) string {
	t.Helper()
	folder := filepath.Join(t.TempDir(), "go")
	outside(t, `mkdir -m 755 "$1"
archive=$1/$(sed -n 's/^release=\([^ ]*\).*/\1/p' packaging/with-go).linux-amd64.tar.gz
tar -ch -C "$(go env GOROOT)" --mode u+w --exclude ./test --exclude testdata --transform 's/^\./go/' . | gzip -1 >"$archive"
sha256sum "$archive" | head -c 64 >"$archive.sha256"`, folder)
	return folder
}

// bootWithCheckout boots a Debian whose user ann may use sudo, and has this checkout in ~/holdmail.
//
// A box has no network. A server on its loopback interface offers downloads as those of Go, and the modules come from
// this machine's cache.
func bootWithCheckout(t *testing.T, release, downloads string, packages ...string) box {
	t.Helper()
	b := bootWith(t, release, []string{
		downloads + ":/srv/go",
		outside(t, "go mod download; go env GOMODCACHE") + "/cache/download:/srv/modules",
		outside(t, "go env GOCACHE") + ":/srv/built",
	}, packages)
	b.write(t, "etc/environment", "HOLDMAIL_GO_DOWNLOADS=http://127.0.0.1:81\nGOPROXY=file:///srv/modules\n")
	b.write(t, "etc/sudoers.d/ann", "ann ALL=NOPASSWD:ALL\nDefaults env_keep += \"HOLDMAIL_GO_DOWNLOADS GOPROXY\"\n")
	b.run(t, "useradd --create-home --shell /bin/bash ann; systemd-run --quiet /bin/busybox httpd -f -p 127.0.0.1:81 -h /srv/go")
	outside(t, `mkdir "$1"; git ls-files -z --cached --others --exclude-standard | tar -c --null -T - | tar -x -C "$1"`, b.path("home/ann/holdmail"))
	b.run(t, "chown -R ann: /home/ann")
	b.await(t, recovery, "ss -lnt | grep -q :81")
	return b
}

// warmCache is a script that fills a user's build cache with links to that of this machine, which may change meanwhile.
const warmCache = "mkdir -p ~/.cache/go-build; cp -rs /srv/built/?? ~/.cache/go-build || true"

// readmeCommands returns the two commands of the README, and all later ones, which begin with a prompt.
func readmeCommands(t *testing.T) (install, test, later string) {
	t.Helper()
	text, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Two commands\n")
	section, rest, _ := strings.Cut(section, "\n## ")
	two := regexp.MustCompile(`(?m)^    (.+)`).FindAllStringSubmatch(section, -1)
	if len(two) != 2 {
		t.Fatalf("the two commands of the README are %q", two)
	}
	for _, line := range regexp.MustCompile(`(?m)^    \$ ((?:.*[\\|]\n)*.*\n)`).FindAllStringSubmatch(rest, -1) {
		later += line[1]
	}
	return two[0][1], two[1][1], later
}

// wantOutputOfTheREADME checks that out has the lines that the README shows below its commands, in their order.
func wantOutputOfTheREADME(t *testing.T, out string) {
	t.Helper()
	_, examples, _ := strings.Cut(outside(t, "cat README.md"), "\n    $ ")
	differs := regexp.MustCompile(`\w*\\\.\\\.\\\.|\d+ms|\d{4}-.*`) // an abbreviation, a duration or a date
	for block := range strings.SplitSeq("    $ "+examples, "\n\n") {
		if !strings.HasPrefix(block, "    $ ") {
			continue
		}
		for _, shown := range regexp.MustCompile(`(?m)^    ([^$.].*)`).FindAllStringSubmatch(block, -1) {
			found := regexp.MustCompile(`(?m)^` + differs.ReplaceAllString(regexp.QuoteMeta(shown[1]), `.+`) + `$`).FindStringIndex(out)
			if found == nil {
				t.Fatalf("the README shows %q, which the rest of the output lacks:\n%s", shown[1], out)
			}
			out = out[found[1]:]
		}
	}
}

// typeIn has ann run commands in a login shell in her checkout. It returns them with their output.
// A command that asks for a secret gets one.
func (b box) typeIn(t *testing.T, commands string) string {
	t.Helper()
	b.write(t, "srv/typed", "set -evo pipefail\n"+commands+"\n")
	return b.runAs(t, "ann", "cd holdmail; echo a-secret-that-ann-has-made-up | env -u HOLDMAIL_RELEASES bash --login /srv/typed")
}

// installAgainWithSudo makes ann's relay the machine's, which must need no Go, and logs how long that takes.
func installAgainWithSudo(t *testing.T, b box, sudo string) {
	t.Helper()
	start := time.Now()
	out := b.typeIn(t, sudo+" sh install.sh")
	t.Logf("%s\nthe second installation took %v", out, time.Since(start).Round(100*time.Millisecond))
	if strings.Contains(out, "building") || !strings.Contains(out, "\nPASS\n") {
		t.Error("the second installation builds the program again, or does not test the relay")
	}
	if left := b.run(t, "find /home/ann ! -user ann; find /root -name go -o -name go-build -o -name 'go1*'"); left != "" {
		t.Errorf("root has left these files:\n%s", left)
	}
}

func TestTheCommandsOfTheREADMEWork(t *testing.T) {
	t.Parallel()
	downloads := goDownloads(t)
	install, _, later := readmeCommands(t)
	machines := []struct {
		release, sudo string
		oldGo, newGo  bool
	}{
		{"bookworm", "", false, false},
		{"bookworm", "sudo ", true, false},
		{"bookworm", "", true, true},
		{"trixie", "sudo ", false, false},
		{"trixie", "", true, false},
		{"trixie", "sudo ", true, true},
	}
	for _, tt := range sized(machines[:1], machines) {
		t.Run(fmt.Sprintf("%s %sold=%t new=%t", tt.release, tt.sudo, tt.oldGo, tt.newGo), func(t *testing.T) {
			t.Parallel()
			var packages []string
			if tt.oldGo {
				packages = []string{"--no-install-recommends", "golang-go"}
			}
			b := bootWithCheckout(t, tt.release, downloads, packages...)
			if tt.newGo {
				b.run(t, "tar -xzf /srv/go/*.tar.gz -C /usr/local")
			}
			b.runAs(t, "ann", tt.sudo+"sh -c '"+warmCache+"'")
			out := b.typeIn(t, tt.sudo+install+"\n"+strings.Replace(later, "holdmail setup --home", tt.sudo+"holdmail setup --home", 1))
			t.Log(out)
			if said := strings.Contains(out, "there is no Go 1.27"); said == tt.newGo {
				t.Errorf("the installer downloads Go: %t, want %t", said, !tt.newGo)
			}
			if n := strings.Count(out, "\nPASS\n"); n != 1 {
				t.Errorf("%d selftests have passed, want the installer's", n)
			}
			wantOutputOfTheREADME(t, out)
			b.run(t, "test -s /home/ann/deployed")
			for _, want := range []string{"from the source code in /home/ann/holdmail", "The link works once"} {
				if !strings.Contains(out, want) {
					t.Errorf("the output lacks %q", want)
				}
			}
			if tt.sudo == "" {
				installAgainWithSudo(t, b, "sudo --preserve-env")
			}
		})
	}
}
