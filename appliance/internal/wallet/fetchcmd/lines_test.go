package fetchcmd

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
)

func TestLinesWritesALineForEachMessage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "mail.jsonl")
	out, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	l := jsonLines{out: out}
	if err := l.Save(client.Message{ID: "a", Envelope: `{"x":"<&>"}`}); err != nil {
		t.Fatal(err)
	}
	if err := l.Save(client.Message{ID: "b", Envelope: "\né\u009b\x7f\u202e😀", Received: time.UnixMilli(1767225600123).UTC()}); err != nil {
		t.Fatal(err)
	}
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(path)
	const want = `{"id":"a","message":"{\"x\":\"<&>\"}"}` + "\n" + `{"id":"b","message":"\n\u00e9\u009b\u007f\u202e\ud83d\ude00","received":"2026-01-01T00:00:00.123Z"}` + "\n"
	if err != nil || string(got) != want {
		t.Errorf("wrote %s, %v; want %s", got, err, want)
	}
}

func TestLinesIntoAPipe(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	l := jsonLines{out: w}
	if err := l.Save(client.Message{ID: "a", Envelope: "m"}); err != nil {
		t.Fatal(err)
	}
	if err := l.Sync(); err != nil {
		t.Errorf("Sync of a pipe: %v", err)
	}
}
