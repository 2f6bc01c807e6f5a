//go:build box && long

package test

import (
	"strings"
	"testing"
)

// standInGo writes to the folders that Go uses, and records each call of root. Its program prints the linker's flags.
const standInGo = `#!/bin/sh
for folder in "${GOCACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/go-build}" "${GOMODCACHE:-${GOPATH:-$HOME/go}/pkg/mod}" "${XDG_CONFIG_HOME:-$HOME/.config}/go"; do
	mkdir -p "$folder"; touch "$folder/of-$(id -un)"
done
[ "$(id -u)" -ne 0 ] || touch /srv/called
[ "$*" != "env GOVERSION" ] || echo go1.27.0
[ "$1" = build ] || exit 0
while [ "$1" != -o ]; do flags=$1; shift; done
printf '#!/bin/sh\necho "%s"\n' "$flags" >"$2"
[ ! -e /srv/edit ] || echo >>cmd/main.go
`

// freshCheckout is a script that gives ann a small clone with the real scripts, and removes all installations.
const freshCheckout = `rm -rf /home/ann/holdmail /home/ann/.local /home/ann/.config /opt/* /srv/called /srv/edit
echo 'ann ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/ann
cp -r /root/clone /home/ann/holdmail; chown -R ann: /home/ann/holdmail`

func TestRootBuildsOnlyIfTheUserHasNotBuiltTheSameProgram(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm", "--no-install-recommends", "git")
	b.write(t, "usr/local/go/bin/go", standInGo)
	outside(t, `mkdir "$1"; cp -r --parents install.sh systemd packaging/share packaging/copy-database packaging/version \
	packaging/with-go packaging/fit-go "$1"`, b.path("root/clone"))
	b.run(t, `chmod +x /usr/local/go/bin/go; useradd --create-home ann; useradd bob
ln -s /bin/true /usr/local/bin/sync # waits for all disks of this machine
git config --system user.name ann; git config --system user.email ann@example.org
cd /root/clone; mkdir cmd; touch README.md go.mod go.sum cmd/main.go cmd/page.html; git init -q; git add .
GIT_COMMITTER_DATE='@1700000000 +0000' git commit -qm first`)

	const (
		asRoot    = " sh install.sh --prefix /opt/root"
		record    = " ~/.local/share/holdmail/built-from"
		edit      = "echo >>cmd/main.go"
		onlyThis  = `echo 'ann ALL=NOPASSWD:/bin/sh install.sh --prefix /opt/root' | sudo tee /etc/sudoers.d/ann`
		notAnns   = "sudo chown -R root: ."
		goFolders = "export XDG_CACHE_HOME=~/c XDG_CONFIG_HOME=~/d GOPATH=~/e GOMODCACHE=~/f/g GOCACHE=~/h"
	)
	for _, tt := range []struct {
		name, before, between, sudo string
		builds                      bool
		linked                      string
	}{
		{name: "nothing has changed", sudo: "sudo", linked: "main.commitTime=1700000000"},
		{name: "HOME is kept", sudo: "sudo -E"},
		{name: "su names no caller", sudo: "sudo env -u SUDO_USER"},
		{name: "there is no git", before: "rm -rf .git", sudo: "sudo"},
		{name: "a change came before both", before: edit, sudo: "sudo", linked: "+dirty"},
		{name: "files were touched", between: "find . -type f -exec touch -d tomorrow {} +", sudo: "sudo -E"},
		{name: "the checkout has moved", between: "mv ../holdmail ../.local/moved; cd ../.local/moved", sudo: "sudo"},
		{name: "a log lies in the checkout", between: "touch log", sudo: "sudo"},
		{name: "ann's caches are gone", between: "rm -r ~/.cache ~/go", sudo: "sudo"},
		{name: "root has built before", between: edit + "; sudo" + asRoot + "; sudo rm /srv/called", sudo: "sudo"},
		{name: "the checkout is root's", before: notAnns, sudo: "sudo"},

		{name: "a file has changed again", before: edit, between: edit, sudo: "sudo -E", builds: true},
		{name: "a file has changed without git", before: "rm -rf .git", between: "echo >cmd/page.html; touch -r go.mod cmd/page.html", sudo: "sudo", builds: true},
		{name: "a file is new", before: edit, between: "touch cmd/new.go; " + goFolders, sudo: "sudo -E", builds: true},
		{name: "a file has another name", before: edit, between: "mv cmd/main.go cmd/main_windows.go", sudo: "sudo", builds: true},
		{name: "a library has changed", before: edit, between: "echo >go.sum", sudo: "sudo", builds: true},
		{name: "a library is in another folder", before: "echo 'replace a => ../a' >go.mod", sudo: "sudo", builds: true},
		{name: "a file changed during the build", before: edit + "; sudo touch /srv/edit", between: "echo >cmd/main.go", sudo: "sudo", builds: true},
		{name: "the commit has got a tag", between: "git tag v1.2.0", sudo: "sudo", builds: true, linked: "main.version=v1.2.0 -X main.commitTime=1700000000"},
		{name: "the board is another", sudo: "sudo linux32", builds: true},
		{name: "ann's program has changed", between: "echo >>~/.local/bin/holdmail", sudo: "sudo", builds: true},
		{name: "others may write the record", between: "chmod o+w" + record, sudo: "sudo", builds: true},
		{name: "the record is bob's", between: "sudo chown bob" + record, sudo: "sudo", builds: true},
		{name: "the record is in a folder of bob's", between: "sudo chown bob ~/.local/share/holdmail; sudo chmod 755 ~/.local/share/holdmail", sudo: "sudo", builds: true},
		{name: "ann may only install root's checkout", before: notAnns, between: onlyThis, sudo: "sudo", builds: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b.run(t, freshCheckout)
			out := b.runAs(t, "ann", strings.Join([]string{
				"cd holdmail", tt.before, "sh install.sh --prefix ~/.local", tt.between,
				"find ~ -user root >/tmp/roots", tt.sudo + asRoot, "find ~ -user root | diff /tmp/roots -", "/opt/root/bin/holdmail",
			}, "\n"))
			if _, err := b.try(t, "test -e /srv/called"); (err == nil) != tt.builds {
				t.Errorf("root has run Go: %t, want %t\n%s", err == nil, tt.builds, out)
			}
			if _, flags, _ := strings.Cut(out, "\n-s -w "); flags == "" || !strings.Contains(flags, tt.linked) {
				t.Errorf("the program was linked with %q, want %q", flags, tt.linked)
			}
		})
	}
}
