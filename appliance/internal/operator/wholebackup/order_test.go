package wholebackup

import (
	"testing"
	"time"
)

func TestWhatSuggestsThatABackupIsNewer(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	highest := Manifest{Installation: "a", Time: noon, Number: new(5)}
	for _, tt := range []struct {
		name string
		m    Manifest
		want bool
	}{
		{"the night before", Manifest{Installation: "a", Time: noon.AddDate(0, 0, -1), Number: new(4)}, false},
		{"a copy", highest, false},
		{"an older one without a number", Manifest{Installation: "a", Time: noon.Add(-time.Second)}, false},
		{"a later one without a number", Manifest{Installation: "a", Time: noon.Add(time.Second)}, true},
		{"a higher number in the same second", Manifest{Installation: "a", Time: noon, Number: new(6)}, true},
		{"a wrong clock", Manifest{Installation: "a", Time: noon.AddDate(9, 0, 0), Number: new(4)}, true},
		{"another installation", Manifest{Installation: "b"}, true},
	} {
		if got := tt.m.MayFollow(highest); got != tt.want {
			t.Errorf("%s: MayFollow = %v, want %v", tt.name, got, tt.want)
		}
	}
}
