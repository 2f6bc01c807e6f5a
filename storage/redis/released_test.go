package redis

import (
	"path/filepath"
	"testing"
)

// The relay of each release was given the first Sentinel, and has discovered the second.
func TestReleasedSentinelsAreRemembered(t *testing.T) {
	files, err := filepath.Glob("../../appliance/command/testdata/released/*/sentinels.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("files = %v, %v; want some", files, err)
	}
	a, err := parseAddress("redis-sentinel://127.0.0.1:26379#mymaster")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		saved, err := a.readSentinels(file)
		got := a.firstSentinels(saved).known()
		if err != nil || len(got) != 2 || got[0].Host != "127.0.0.1:26379" || got[1].Host != "127.0.0.1:26380" || got[0].ID == got[1].ID {
			t.Errorf("%s: Sentinels = %+v, %v; want those at the ports 26379 and 26380, each with its id", file, got, err)
		}
	}
}
