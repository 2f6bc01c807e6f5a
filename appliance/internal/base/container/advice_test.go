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

func TestOnlyAFailedCallOfTheLoopbackIsRecognized(t *testing.T) {
	for problem, want := range map[string]bool{
		"dial tcp 127.0.0.1:6379: connect: connection refused":              true,
		"an onion address needs Tor, and nothing listens at localhost:9050": true,
		"no program listens at [::1]:3000":                                  true,
		"dial tcp 10.0.0.2:6379: connect: connection refused":               false,
		"another program uses the relay's address, 127.0.0.1:4236":          false,
		"the relay at http://127.0.0.1:4236 has another key":                false,
	} {
		if got := loopback().MatchString(problem); got != want {
			t.Errorf("%q matches: %t, want %t", problem, got, want)
		}
	}
}
