package api

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// A flood of failed requests must not fill an SD card, so the number of log lines is
// limited.
const (
	maxLines  = 100 // refused requests and errors of this relay each get this many lines per logWindow
	logWindow = 10 * time.Second
)

// Log writes one line for each request that was not answered with a 2xx status, up to a
// limit. Above the limit, it writes only the number of lines that it omitted.
//
// A line has the method, the route, the status, the message and the source address. It
// never has a DID, content, or the path of an unknown route. The cause of an error is
// logged if the error is the relay's own, and for refused requests at the debug level.
type Log struct {
	log *slog.Logger

	mu       sync.Mutex // guards both counters; not held while a line is written
	refusals lineCounter
	errors   lineCounter
}

// NewLog returns a Log that writes to log.
func NewLog(log *slog.Logger) *Log { return &Log{log: log} }

// failure counts and logs the error response e. If the response had started, e could not be sent and
// truncated it instead.
func (l *Log) failure(r *http.Request, route string, e *Error, started bool) {
	request.Of(r).CountRefusal(e.Status, e.Message, e.Hiding)
	level, message, lines := slog.LevelInfo, "refused", &l.refusals
	if e.Status >= http.StatusInternalServerError || started {
		level, message, lines = slog.LevelWarn, "failed", &l.errors
	}
	if e.Status == http.StatusInternalServerError {
		level = slog.LevelError
	}
	if started {
		message = "response truncated"
	}
	if !l.allow(r.Context(), level, lines) {
		return
	}
	attrs := append(requestAttrs(r, route), slog.Int("status", e.Status), slog.String("answer", e.Message))
	if e.Cause != nil && (level > slog.LevelInfo || l.log.Enabled(r.Context(), slog.LevelDebug)) {
		attrs = append(attrs, slog.String("cause", e.Cause.Error()))
	}
	l.log.LogAttrs(r.Context(), level, message, attrs...)
}

// disconnected logs, at the debug level, that the client disconnected before the end of
// the response.
func (l *Log) disconnected(r *http.Request, route string, cause error) {
	attrs := append(requestAttrs(r, route), slog.String("cause", cause.Error()))
	l.log.LogAttrs(r.Context(), slog.LevelDebug, "client disconnected", attrs...)
}

// allow reports whether a line may be written. At the start of a window, it first logs
// how many lines were omitted in the last one.
func (l *Log) allow(ctx context.Context, level slog.Level, lines *lineCounter) bool {
	l.mu.Lock()
	ok, omitted := lines.add(time.Now())
	l.mu.Unlock()
	l.logOmitted(ctx, level, omitted)
	return ok
}

func (l *Log) logOmitted(ctx context.Context, level slog.Level, lines int) {
	if lines > 0 {
		l.log.LogAttrs(ctx, level, "log lines omitted", slog.Int("count", lines))
	}
}

// Close logs how many lines were omitted since the last one. It must be called after the
// last request.
func (l *Log) Close() {
	l.mu.Lock()
	refusals, errors := l.refusals.omitted, l.errors.omitted
	l.refusals.omitted, l.errors.omitted = 0, 0
	l.mu.Unlock()
	l.logOmitted(context.Background(), slog.LevelInfo, refusals)
	l.logOmitted(context.Background(), slog.LevelWarn, errors)
}

// requestAttrs returns the attributes that every line has.
func requestAttrs(r *http.Request, route string) []slog.Attr {
	return []slog.Attr{
		slog.String("method", knownMethod(r.Method)),
		slog.String("route", route),
		slog.String("source", request.Of(r).Source.String()),
	}
}

// knownMethod returns method, or "other" if a client has invented it.
func knownMethod(method string) string {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut,
		http.MethodPatch, http.MethodDelete, http.MethodOptions:
		return method
	}
	return "other"
}

// lineCounter counts the lines in a logWindow. A window starts with the first line after
// the end of the last one.
type lineCounter struct {
	start   time.Time
	written int
	omitted int
}

// add counts a line at now and reports whether it may be written. If it starts a new
// window, add also returns how many lines the last one omitted.
func (c *lineCounter) add(now time.Time) (ok bool, omitted int) {
	if now.Sub(c.start) >= logWindow {
		omitted = c.omitted
		*c = lineCounter{start: now}
	}
	if c.written == maxLines {
		c.omitted++
		return false, omitted
	}
	c.written++
	return true, omitted
}
