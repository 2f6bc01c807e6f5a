package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
)

func TestOnlyLinesForTheJournalHaveNoTime(t *testing.T) {
	for _, tt := range []struct {
		name, format, want string
		journal            bool
	}{
		{"journal", "auto", "level=INFO msg=hello\n", true},
		{"elsewhere", "auto", "time=", false},
		{"text", "text", "time=", true},
		{"json", "json", `{"time":`, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			out, err := os.Create(filepath.Join(t.TempDir(), "log"))
			if err != nil {
				t.Fatal(err)
			}
			defer out.Close()
			stream := "1:1" // the stream of another file
			if tt.journal {
				if stream, err = streamName(out); err != nil {
					t.Fatal(err)
				}
			}
			NewLog(config.Config{LogFormat: tt.format}, out, stream).Info("hello")
			got, err := os.ReadFile(out.Name())
			if err != nil || !strings.HasPrefix(string(got), tt.want) {
				t.Errorf("the log is %q, %v, want it to begin with %q", got, err, tt.want)
			}
		})
	}
}
