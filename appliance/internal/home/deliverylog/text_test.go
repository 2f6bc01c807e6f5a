package deliverylog

import (
	"regexp"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestARowSaysWhyADeliveryDidNotSucceed(t *testing.T) {
	for _, tt := range []struct {
		target      journal.Target
		answer, end string
	}{
		{journal.Target{State: journal.Waiting, Error: "exit status 2", Stderr: "first\n10%\rno \x1b[2Jroom\r\n\n"}, "waits", `7  exit status 2: no \x1b[2Jroom`},
		{journal.Target{State: journal.Accepted, Status: 200, Stderr: "chatter\n"}, "200", "7"},
		{journal.Target{State: journal.Accepted, Status: 200, Superseded: 2}, "200", "7  (in the place of 2 older)"},
		{journal.Target{State: journal.Skipped, Error: "it has no type"}, "skipped", "7  it has no type"},
		{journal.Target{State: journal.Superseded}, "superseded", "7"},
		{journal.Target{State: journal.Dropped, Status: 500}, "500 dropped", "7"},
	} {
		row := Table{}.Rows(journal.Entry{Number: 7, Targets: []journal.Target{tt.target}})
		if !strings.Contains(row, "  "+tt.answer+"  ") || !strings.HasSuffix(row, "  "+tt.end+"\n") {
			t.Errorf("got %q; want the answer %q, and the end %q", row, tt.answer, tt.end)
		}
	}
}

func TestRowsNameSeveralTargetsWithoutTheirPasswords(t *testing.T) {
	rows := Table{}.Rows(journal.Entry{Targets: []journal.Target{{To: "http://ann:hunter2@one.lan/"}, {To: "http://two.lan/"}}})
	if strings.Contains(rows, "hunter2") || !strings.Contains(rows, "@one.lan/") || !strings.Contains(rows, "http://two.lan/") {
		t.Errorf("got %q, want both targets and no password", rows)
	}
}

func TestOnlyATableWithTypesHasTheirColumn(t *testing.T) {
	e := journal.Entry{Hook: "site", Method: "POST", Type: "push\x1b", Targets: []journal.Target{{}}}
	for table, want := range map[Table]string{{}: "HOOK METHOD .* site POST ", {Types: true}: `HOOK TYPE METHOD .* site push\\x1b POST `} {
		got := strings.Join(strings.Fields(table.Heading()+table.Rows(e)), " ")
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%+v: got %s, want %s", table, got, want)
		}
	}
}
