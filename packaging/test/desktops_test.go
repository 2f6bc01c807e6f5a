//go:build box && long

package test

import "testing"

func TestTheArchivesForMacOSAndWindowsHaveTheirProgramAndItsLicences(t *testing.T) {
	t.Parallel()
	outside(t, `for processor in amd64 arm64; do
	mkdir "$1/darwin-$processor" "$1/windows-$processor"
	tar -xzf dist/holdmail-macos-$processor.tar.gz -C "$1/darwin-$processor"
	busybox unzip -q dist/holdmail-windows-$processor.zip -d "$1/windows-$processor"
	for program in darwin-$processor/holdmail/holdmail windows-$processor/holdmail/holdmail.exe; do
		go version -m "$1/$program" >"$1/built"
		for setting in CGO_ENABLED=0 "GOOS=${program%%-*}" GOARCH=$processor; do grep -qw "$setting" "$1/built"; done
		awk 'NR == 1 { print "Go", $2 } $1 == "dep" { print $2, $3 }' "$1/built" | sort >"$1/linked"
		sed -n 's/^======== \(.*\): .*/\1/p' "$1/${program%/*}/NOTICES" | sort -u | diff "$1/linked" -
	done
	test -x "$1/darwin-$processor/holdmail/holdmail"
done
cd dist
test "$(grep -E 'macos|windows' SHA256SUMS | sha256sum --check | grep -c ': OK$')" = 4`, t.TempDir())
}
