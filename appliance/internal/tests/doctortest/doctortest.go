// Package doctortest has the assertions on findings that the tests of both doctors share.
package doctortest

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
)

// WantOnly fails the test unless exactly one check has found something wrong, with these parts.
func WantOnly(t testing.TB, all []doctor.Finding, text, do string) {
	t.Helper()
	got := Wrong(all)
	if len(got) != 1 || !strings.Contains(got[0].Text, text) || !strings.Contains(got[0].Do, do) {
		t.Errorf("got %+v\nwant only %q, and to do %q", got, text, do)
	}
}

// Wrong returns the findings about problems.
func Wrong(all []doctor.Finding) (problems []doctor.Finding) {
	for _, f := range all {
		if f.Wrong() {
			problems = append(problems, f)
		}
	}
	return problems
}
