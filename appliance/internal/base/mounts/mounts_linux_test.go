package mounts

import (
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
)

func TestAMountIsReadOnlyForThisProcessOrForAll(t *testing.T) {
	for line, want := range map[string]Mount{
		`1 0 8:1 / / ro,relatime - ext4 /dev/sda1 rw,errors=remount-ro`:    {Source: "/", Point: "/", ReadOnly: true},
		`2 1 0:9 /dir /home ro - tmpfs tmpfs ro`:                           {Source: "/dir", Point: "/home", ReadOnly: true},
		`3 1 8:17 / /mnt/bad\040disk ro - ext4 /dev/sdb1 ro`:               {Source: "/", Point: "/mnt/bad disk", ReadOnly: true, DiskReadOnly: true},
		`4 1 8:33 /mail /mnt rw shared:1 - ext4 /dev/sdc1 rw,emergency_ro`: {Source: "/mail", Point: "/mnt", DiskReadOnly: true},
	} {
		parsed, err := mountinfo.GetMountsFromReader(strings.NewReader(line), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := mountOf(parsed[0]); got != want {
			t.Errorf("%s: got %+v, want %+v", line, got, want)
		}
	}
}

func TestAMissingPathIsInTheMountOfItsParent(t *testing.T) {
	if got := Of(Table(), "/proc/self/missing").Point; got != "/proc" {
		t.Errorf("got %q, want /proc", got)
	}
}
