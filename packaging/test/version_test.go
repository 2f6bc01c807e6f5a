//go:build box && long

package test

import (
	"slices"
	"strings"
	"testing"
)

// smallClone is a script that makes a clone with the real scripts around a program that prints its version.
const smallClone = `mkdir -p "$1/clone/cmd/holdmail"
cp -r --parents install.sh Makefile .gitignore systemd packaging/share packaging/copy-database packaging/.gitattributes \
	packaging/version packaging/with-go packaging/fit-go "$1/clone"
cd "$1/clone"
echo 'module example.org/holdmail' >go.mod; go mod edit -go 1.27.0
echo 'package main; var version string; func main() { println(version) }' >cmd/holdmail/main.go
export GIT_CONFIG_GLOBAL=/dev/null; git init -q; git config user.name ann; git config user.email ann@example.org
commit() { echo >>file; git add .; GIT_COMMITTER_DATE="$1T00:00:00+09:00" git commit -qm change; }
made() { make -sC "$1" build >&2 && "$1/bin/holdmail" 2>&1; }
installed() { VERSION=other sh "$1/install.sh" --prefix ../prefix >&2 && ../prefix/bin/holdmail 2>&1; }
`

func TestEachWayToBuildGivesACommitTheVersionThatGoGivesIt(t *testing.T) {
	t.Parallel()
	out := outside(t, smallClone+`
by_go() { go build -buildvcs=true -o bin/plain ./cmd/holdmail; go version -m bin/plain | awk '$1 == "mod" { print $3 }'; }
archived() { rm -rf ../copy; mkdir ../copy; git archive HEAD | tar -x -C ../copy; ../copy/packaging/version; }
clean() { echo "$(by_go),$(packaging/version),$(archived)"; }
changed() { touch new; echo "$(by_go),$(packaging/version)"; }
commit 2026-01-02; commit 2026-01-01; clean; changed
commit 2026-01-03; git tag v1.2.9-rc1; clean
commit 2026-01-04; clean
git tag v1.2.9; clean; echo >>file; changed
commit 2026-01-05; clean
version=$(by_go); chown -R nobody .
echo "$version,$(made .),$(installed .),$(installed ../copy)"`, t.TempDir())
	for line := range strings.SplitSeq(out, "\n") {
		if versions := slices.Compact(strings.Split(line, ",")); len(versions) != 1 || versions[0] == "" {
			t.Errorf("one commit has the versions %q, want Go's, which is the first", versions)
		}
	}
}

// The copy is inside a clone, whose version is not its own.
func TestPlainFilesInstallWithoutAVersion(t *testing.T) {
	t.Parallel()
	out := outside(t, smallClone+`cp -r . ../plain; rm -rf ../plain/.git; commit 2026-01-01; mv ../plain .
made plain; installed plain; mkdir plain/.git; installed plain`, t.TempDir())
	if out != "" {
		t.Errorf("the programs have the versions %q, want none", out)
	}
}
