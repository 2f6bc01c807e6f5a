package cli

import (
	"log/slog"
	"os"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
)

// NewLog returns a log with the level and the format of c. journal is the value of JOURNAL_STREAM.
// If it names out, the lines go to systemd's journal, which adds the time itself, so the text format
// omits it.
func NewLog(c config.Config, out *os.File, journal string) *slog.Logger {
	options := &slog.HandlerOptions{Level: c.LogLevel}
	switch {
	case c.LogFormat == "json":
		return slog.New(slog.NewJSONHandler(terminal.JSON(out), options))
	case c.LogFormat == "auto" && isStream(out, journal):
		options.ReplaceAttr = withoutTime
	}
	return slog.New(slog.NewTextHandler(out, options))
}

// isStream reports whether out is the stream with that name. A child process may have inherited
// JOURNAL_STREAM but not the stream.
func isStream(out *os.File, name string) bool {
	own, err := streamName(out)
	return err == nil && name == own
}

// withoutTime removes the time from a record.
func withoutTime(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}
