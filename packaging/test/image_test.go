//go:build box && long

package test

import (
	"os/exec"
	"testing"
)

// The image is built for every platform. No Docker runs its files here, but they run as the
// user of the image, with nothing else in their root folder, and with a network of their own.
// What the commands change there lasts in the data folder.
func TestTheImageHasAllThatTheRelayNeeds(t *testing.T) {
	t.Parallel()
	run := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", "sh", "-euc", `
ip link set lo up
images() { buildah --root "$0/images" --runroot "$0/run" --storage-driver vfs "$@"; }
packaging/docker/context "$0/context"
for platform in linux/arm64 linux/arm/v7 linux/arm/v6 linux/amd64; do
	images build --quiet --format docker --isolation chroot --platform $platform --tag holdmail "$0/context"
done
files=$(images mount "$(images from holdmail)")
grep -q 'The Go Authors' "$files/usr/share/doc/holdmail/NOTICES"
test -s "$files/usr/share/doc/holdmail/LICENSE"
test -s "$files/usr/share/doc/ca-certificates/copyright"

mkdir -p "$files/proc"
mount -t proc proc "$files/proc"
# Docker gives a user without an account the home folder /. That user can write only to /data.
export HOME=/ TZ=Asia/Tokyo $(sed -n 's/^ENV //p' packaging/docker/Dockerfile)
holdmail() { timeout 60 chroot --userspec 65532:65532 "$files" /holdmail "$@"; }
start() {
	chroot --userspec 65532:65532 "$files" /holdmail serve 2>"$0/log" &
	trap "kill $!; cat '$0/log'" EXIT
	until holdmail health; do
		kill -0 $! # it has not failed
		sleep 0.1
	done
}
start
holdmail selftest
grep -q '+09:00 ' "$0/log"
holdmail setup --close "$(holdmail identity new)"
holdmail setup --home "$(holdmail pair --relay http://127.0.0.1:4236)"
holdmail hook new door --to http://127.0.0.1:9
kill $!
wait $!
start
holdmail status | grep '^access *closed'
holdmail fetch
holdmail hook list | grep '^door '
holdmail backup --whole --unencrypted - | tar -t | grep -x files/owners

# Settings that are mounted and named are in the backup of a stopped relay too.
kill $!
wait $!
trap - EXIT
install -D -m 644 "$files/data/holdmail.env" "$files/etc/holdmail/holdmail.env"
: >"$files/data/holdmail.env"
holdmail backup --env-file /etc/holdmail/holdmail.env --whole --unencrypted - | tar -xO holdmail.env | grep ^HOLDMAIL_MAILBOXES=`, t.TempDir())
	run.Dir = "../.."
	if out, err := run.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
