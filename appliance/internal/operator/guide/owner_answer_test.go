package guide

import "testing"

func TestAnOwnerMayBePastedOverSeveralLines(t *testing.T) {
	const id = "did:peer:2.Vz6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooWp.SeyJ0IjoiZG0iLCJzIjoiaHR0cHM6Ly9hLmV4YW1wbGUifQ"
	for _, tt := range []struct {
		name  string
		lines []string
		want  string
	}{
		{"in a sentence", []string{"<" + id + ">,"}, id},
		{"from a quoted mail", []string{"> " + id[:40], "> " + id[40:80], "> " + id[80:] + "."}, id},
		{"broken after a dot", []string{id[:61], id[61:]}, id},
		{"again after a typo", []string{id[:40], id}, id},
		{"a name after a typo", []string{id[:40], "ann"}, "ann"},
	} {
		var answer ownerAnswer
		for i, line := range tt.lines {
			if err := answer.check(line); (err == nil) != (i == len(tt.lines)-1) {
				t.Errorf("%s: the error of line %d is %v, want one for each line but the last", tt.name, i+1, err)
			}
		}
		if answer.owner != tt.want {
			t.Errorf("%s: the owner is %q, want %q", tt.name, answer.owner, tt.want)
		}
	}
}
