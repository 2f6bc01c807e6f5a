//go:build linux

package command

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// write_parts in testdata/released/write.sh says what is in parts.tar.gz.

func TestReleasedFileIsJoinedFromItsParts(t *testing.T) {
	forReleasesWith(t, "parts.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "parts.tar.gz")
		file := h.config("identity.mail/files/1/whole.txt")
		must(t, os.Remove(file))
		h.wantRecorded(t, "parts.json", "whole", h.run(t, "read", "1", "--offline", "--json"))
		wantFile(t, file, "The two halves of whole\n")
	})
}

// With its parts emptied, only the digest tells that the saved file is the attachment.
func TestReleasedJoinedFileIsRecognizedByItsDigest(t *testing.T) {
	forReleasesWith(t, "parts.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "parts.tar.gz")
		for _, path := range h.filesWithParts(t, "whole", 2) {
			must(t, os.Truncate(path, 0))
		}
		h.wantRecorded(t, "parts.json", "whole", h.run(t, "read", "1", "--offline", "--json"))
	})
}

func TestReleasedCompletedMessageIsShownOnceMore(t *testing.T) {
	forReleasesWith(t, "parts.tar.gz", func(t *testing.T, h releasedHome) {
		h.serveParts(t)
		wantValues(t, "read", h.run(t, "read", "--json"), h.joined(t, "3", "completed"))
		wantValues(t, "the next read", h.run(t, "read", "--json"), nil)
	})
}

func TestReleasedMessageThatLacksAPartHasNoFile(t *testing.T) {
	forReleasesWith(t, "parts.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "parts.tar.gz")
		h.wantRecorded(t, "parts.json", "lacking", h.run(t, "read", "2", "--offline", "--json"))
	})
}

// Only the mark of the message makes read look for its part.
func TestReleasedMessageGetsItsLatePart(t *testing.T) {
	forReleasesWith(t, "parts.tar.gz", func(t *testing.T, h releasedHome) {
		relay := h.serveParts(t)
		h.run(t, "read") // it shows message 3
		h.depositSealed(t, relay, "lacking.2")
		wantValues(t, "read", h.run(t, "read", "--json"), h.joined(t, "2", "lacking"))
		wantFile(t, h.config("identity.mail/files/2/lacking.txt"), "The two halves of lacking\n")
	})
}

func TestReleasedLoosePartsGoToTheirLateMessage(t *testing.T) {
	forReleasesWith(t, "parts.tar.gz", func(t *testing.T, h releasedHome) {
		relay := h.serveParts(t)
		h.run(t, "read") // it shows message 3
		h.depositSealed(t, relay, "loose")
		wantValues(t, "read", h.run(t, "read", "--json"), h.joined(t, "5", "loose"))
		wantFile(t, h.config("identity.mail/files/5/loose.txt"), "The two halves of loose\n")
	})
}

func TestReleasedLoosePartsAreNotReportedAgain(t *testing.T) {
	forReleasesWith(t, "parts.tar.gz", func(t *testing.T, h releasedHome) {
		h.serveParts(t)
		folder := []byte(h.config("identity.mail/parts"))
		if _, notes, err := h.try(t, "read"); err != nil || bytes.Contains(notes, folder) {
			t.Errorf("read: %v\n%s\nwant nothing about %s", err, notes, folder)
		}
		must(t, os.Remove(h.config("identity.mail/parts-reported")))
		if _, notes, err := h.try(t, "read"); err != nil || !bytes.Contains(notes, folder) || !bytes.Contains(notes, []byte("MB")) {
			t.Errorf("read without the record: %v\n%s\nwant the size of %s", err, notes, folder)
		}
	})
}

func TestReleasedLoosePartsAreKeptForAWeek(t *testing.T) {
	forReleasesWith(t, "parts.tar.gz", func(t *testing.T, h releasedHome) {
		h.serveParts(t)
		loose := h.filesWithParts(t, "loose", 2)
		for _, tt := range []struct{ days, left int }{{6, 2}, {8, 0}} {
			saved := time.Now().AddDate(0, 0, -tt.days)
			for _, path := range loose {
				must(t, os.Chtimes(path, saved, saved))
			}
			h.run(t, "read")
			h.filesWithParts(t, "loose", tt.left)
		}
	})
}

func TestReleasedPartsOfADeletedMessageDoNotComeBack(t *testing.T) {
	forReleasesWith(t, "parts.tar.gz", func(t *testing.T, h releasedHome) {
		relay := h.serveParts(t)
		h.run(t, "read") // it shows message 3
		h.depositSealed(t, relay, "deleted.1", "deleted.2", "deleted")
		wantValues(t, "read", h.run(t, "read", "--json"), nil)
		h.filesWithParts(t, "deleted", 0)
	})
}

func TestReleasedPartsAreDeletedWithTheirMessage(t *testing.T) {
	forReleasesWith(t, "parts.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "parts.tar.gz")
		h.run(t, "delete", "1")
		h.filesWithParts(t, "whole", 0)
		h.filesWithParts(t, "completed", 2)
	})
}

// serveParts unpacks parts.tar.gz, and returns the URL of a relay that read takes for the one in the identity. A read with
// --relay would remove no loose part.
func (h *releasedHome) serveParts(t testing.TB) string {
	t.Helper()
	h.unpack(t, "parts.tar.gz")
	relay := h.serve(t, "ARCHON_DIDCOMM_DB=memory", "HOLDMAIL_CONTROL=off") // its control socket would name the default port
	port := strings.TrimPrefix(relay, "http://127.0.0.1:")
	h.write(t, "relay.env", []byte("ARCHON_BIND_ADDRESS=127.0.0.1\nARCHON_DIDCOMM_PORT="+port+"\n"))
	h.env = []string{"HTTPS_PROXY=socks5://" + startSocksProxy(t, http.NotFound)} // no call leaves this machine
	return relay
}

// depositSealed deposits envelopes of parts.tar.gz.
func (h releasedHome) depositSealed(t testing.TB, relay string, names ...string) {
	t.Helper()
	for _, name := range names {
		h.run(t, "deposit", "--file", "envelopes/"+name, relay)
	}
}

// joined returns what read --json prints for a message of parts.tar.gz whose file is saved.
func (h releasedHome) joined(t testing.TB, number, name string) []any {
	t.Helper()
	path := h.config("identity.mail/files/" + number + "/" + name + ".txt")
	return jsonValues(t, []byte(`{"number":`+number+`,"text":"`+name+`","attachments":[{"path":"`+path+`"}]}`))
}

// filesWithParts returns the files in the mail folder that have a part of a message of parts.tar.gz, and checks their number.
func (h releasedHome) filesWithParts(t testing.TB, name string, want int) (paths []string) {
	t.Helper()
	parts := []string{string(releasedFile(t, h.path, "envelopes/"+name+".1")), string(releasedFile(t, h.path, "envelopes/"+name+".2"))}
	must(t, filepath.WalkDir(h.config("identity.mail"), func(path string, f os.DirEntry, err error) error {
		if err == nil && f.Type().IsRegular() && slices.Contains(parts, string(releasedFile(t, "", path))) {
			paths = append(paths, path)
		}
		return err
	}))
	if len(paths) != want {
		t.Fatalf("files with parts of %s = %q; want %d", name, paths, want)
	}
	return paths
}
