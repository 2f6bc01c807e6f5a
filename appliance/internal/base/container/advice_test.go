package container

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestOnlyTheDataFolderIsToBeGivenAway(t *testing.T) {
	for path, want := range map[string]bool{"/data": true, "/data/holdmail.env": true, "/database": false, "/certs/key.pem": false} {
		if got := AboutDenied(path); strings.Contains(got, "chown") != want {
			t.Errorf("%s gets %q, want chown: %t", path, got, want)
		}
	}
}

func TestRootlessPodmanIsToldFromOtherEngines(t *testing.T) {
	const rootless, lxc, plain = "  0  1000  1\n  1  100000  65536\n", "  0  100000  65536\n", "  0  0  4294967295\n"
	for _, tt := range []struct {
		mark, variable, ids string
		want                bool
	}{
		{"run/.containerenv", "", rootless, true},
		{"none", "podman", rootless, true},
		{"run/.containerenv", "podman", plain, false},
		{"run/.containerenv", "podman", lxc, false},
		{".dockerenv", "", rootless, false},
	} {
		t.Setenv("container", tt.variable)
		if got := isRootlessPodman(fstest.MapFS{tt.mark: {}, "proc/self/uid_map": {Data: []byte(tt.ids)}}); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}
