//go:build box && long

package test

import (
	"os/exec"
	"testing"
)

// The image is built for every platform. No Docker runs its files here, but they run as the
// user of the image, with nothing else in their root folder, and with a network of their own.
func TestTheImageHasAllThatTheRelayNeeds(t *testing.T) {
	t.Parallel()
	run := exec.CommandContext(t.Context(), "unshare", "--net", "sh", "-euc", `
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
holdmail() { chroot --userspec 65532:65532 "$files" /holdmail "$@"; }

export HOLDMAIL_DATA=/data
chroot --userspec 65532:65532 "$files" /holdmail serve &
trap "kill $!" EXIT
until holdmail health; do
	kill -0 $! # it has not failed
	sleep 0.1
done
holdmail selftest`, t.TempDir())
	run.Dir = "../.."
	if out, err := run.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
