//go:build linux

package command

import (
	"encoding/json"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// fill_rows and write_rows in testdata/released/write.sh say what is in rows.tar.gz.

// Only the file itself confirms the receipts, because each copy may lack later parts.
func TestReleasedRowsOfReceiptsAndReaders(t *testing.T) {
	for _, tt := range []struct {
		name    string
		command string // it fills the data folder; the folder old has the file, and new.db is its backup
		want    releasedRows
	}{
		{"its backup", "restore backup.db", releasedRows{store: "file", hasReaders: true}},
		{"its whole backup", "restore whole.tar", releasedRows{store: "file", hasReaders: true}},
		{"a new backup", "restore new.db", releasedRows{store: "file", hasReaders: true}},
		{"salvage", "salvage old/holdmail.db data/holdmail.db", releasedRows{store: "file", hasReaders: true}},
		{"migrate", "migrate --from old --to data", releasedRows{store: "file"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			forReleasesWith(t, "rows.tar.gz", func(t *testing.T, h releasedHome) {
				h.unpack(t, "rows.tar.gz")
				must(t, os.Rename(h.path+"/data", h.path+"/old"))
				must(t, os.Mkdir(h.path+"/data", 0o700))
				old := h
				old.env = []string{"HOLDMAIL_DATA=" + h.path + "/old"}
				old.run(t, "backup", "new.db")
				h.run(t, strings.Fields(tt.command)...)
				h.wantRows(t, tt.want)
			})
		})
	}
	t.Run("the file", func(t *testing.T) {
		forReleasesWith(t, "rows.tar.gz", func(t *testing.T, h releasedHome) {
			h.unpack(t, "rows.tar.gz")
			h.wantRows(t, releasedRows{store: "file", hasReaders: true, hasReceipts: true})
		})
	})
}

// The status lists only the gaps of the last week, so the test moves their times.
func TestReleasedTrafficHasAGapForEachKill(t *testing.T) {
	forReleasesWith(t, "rows.tar.gz", func(t *testing.T, h releasedHome) {
		now := time.Now().UTC()
		from, to, running := now.Add(-3*time.Hour), now.Add(-2*time.Hour), now.Add(-time.Hour)
		h.unpack(t, "rows.tar.gz", slices.Concat(
			h.retimed(t, "rows.tar.gz", "from", from), h.retimed(t, "rows.tar.gz", "to", to), h.retimed(t, "rows.tar.gz", "running", running),
			h.retimed(t, "rows.tar.gz", "began", from))...)
		h.serve(t)
		saved := `{"from":"` + from.Format(time.RFC3339) + `","to":"` + to.Format(time.RFC3339) + `"}`
		want := `{"history":{"gaps":[` + saved + `,` + saved + `,{"from":"` + running.Format(time.RFC3339) + `"}]}}`
		wantValues(t, "status", h.run(t, "status", "--json"), jsonValues(t, []byte(want)))
	})
}

// releasedRows says what a store has kept of the rows that fill_rows has made.
type releasedRows struct {
	store                   string // the name under which rows.json has the receipts
	hasReaders, hasReceipts bool
}

// wantRows starts a relay, and checks its offers, its mail, and old and new receipts.
func (h releasedHome) wantRows(t testing.TB, want releasedRows, settings ...string) {
	t.Helper()
	relay := h.serve(t, append(settings, "HOLDMAIL_MAILBOXES="+h.path+"/owners")...)
	for i, link := range h.recordedLines(t, "rows.json", "links") {
		var offer struct{ RawParts bool }
		must(t, json.Unmarshal(request(t, "GET", relay+strings.TrimPrefix(link, releasedURL), "", http.Header{"Accept": {"application/json"}}), &offer))
		if isAnn := i == 0; offer.RawParts != (isAnn && want.hasReaders) {
			t.Errorf("the offer of owner %d has rawParts: %t", i+1, offer.RawParts)
		}
	}
	if mail := h.run(t, "fetch", relay, "--keep"); len(jsonValues(t, mail)) != 2 || !strings.Contains(string(mail), "first") || !strings.Contains(string(mail), "second") {
		t.Errorf("fetch prints:\n%s\nwant the parts first and second", mail)
	}

	owners := strings.Fields(string(releasedFile(t, h.path, "owners")))
	ann, bob := owners[0], owners[1]
	for name, owner := range map[string]string{"first": ann, "second": ann, "discarded": bob} {
		status := http.StatusPreconditionFailed
		if want.hasReceipts && owner == ann {
			status = http.StatusAccepted
		}
		if got, _ := postPart(t, relay, owner, h.recordedLines(t, "rows.json", want.store+" "+name)[0]); got != status {
			t.Errorf("a part with the receipt for the %s one gets %d; want %d", name, got, status)
		}
	}
	_, receipt := postPart(t, relay, bob, "")
	if got, _ := postPart(t, relay, bob, receipt); receipt == "" || got != http.StatusAccepted {
		t.Errorf("a part with the new receipt %q gets %d; want 202", receipt, got)
	}
}

// postPart deposits a part that nobody can open, and returns the status and the receipt.
func postPart(t testing.TB, relay, to, shown string) (status int, receipt string) {
	t.Helper()
	const header = "eyJob2xkbWFpbF9wYXJ0Ijp0cnVlfQ" // {"holdmail_part":true}
	part := `{"protected":"` + header + `","recipients":[{"header":{"kid":"` + to + `#key-1"}}],"ciphertext":"after` + shown + `"}`
	res, _ := tryRequest(t, "POST", relay+"/didcomm", part, http.Header{"Content-Type": {"application/json"}, "Holdmail-Receipt": {shown}})
	return res.StatusCode, res.Header.Get("Holdmail-Receipt")
}
