package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

// Handle returns an http.Handler for a route. If the route's handler returns an error or
// panics, the first rule that matches the error defines the response. An error without a
// rule is answered with 500 and "internal error". Each error is logged once.
//
// If the handler fails after the response has begun, Handle closes the connection, so
// that the client cannot mistake a truncated response for a complete one.
func Handle(route Route, rules []Rule, log *Log) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		out := &responseWriter{ResponseWriter: w, discardBody: r.Method == http.MethodHead}
		err := call(route.Handler, out, r)
		if err == nil {
			return
		}
		if out.failed || isCancelled(r, err) {
			log.disconnected(r, route.Path, err)
			panic(http.ErrAbortHandler)
		}
		e := responseTo(err, rules)
		log.failure(r, route.Path, e, out.started)
		if out.started {
			panic(http.ErrAbortHandler)
		}
		writeError(out, e)
	})
}

// call runs the handler and converts a panic to an error. It repanics
// http.ErrAbortHandler, with which a handler tells net/http to close the connection.
func call(h Handler, w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		switch p := recover(); p {
		case nil:
		case http.ErrAbortHandler:
			panic(p)
		default:
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	return h(w, r)
}

// isCancelled reports whether err was caused by a client that has disconnected.
func isCancelled(r *http.Request, err error) bool {
	return errors.Is(err, context.Canceled) && r.Context().Err() != nil
}

// Error is a response with a status other than 2xx. Its body is {"error": Message}.
type Error struct {
	Status     int
	Message    string        // one plain sentence for the client, without DIDs or content
	RetryAfter time.Duration // sent as Retry-After, rounded up to seconds, if above zero
	Close      bool          // close the connection without reading the rest of the request
	Body       any           // if it is not nil, it is sent as JSON instead of {"error": Message}
	Cause      error         // only the log shows it
	Hiding     status.Hiding // only the status shows it
}

// Error returns the message, and the cause if there is one.
func (e *Error) Error() string {
	if e.Cause == nil {
		return e.Message
	}
	return fmt.Sprintf("%s: %v", e.Message, e.Cause)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// Rule defines the response to one kind of error.
type Rule struct {
	Is     error // compared with errors.Is
	Answer Error // if Message is empty, the text of the error is sent
}

// responseTo returns err itself if it is an *Error, and otherwise the answer of the first
// rule that matches. An error without a rule becomes a 500, and its cause is only logged.
func responseTo(err error, rules []Rule) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	for _, rule := range rules {
		if errors.Is(err, rule.Is) {
			e := rule.Answer
			e.Cause = err
			if e.Message == "" {
				e.Message = err.Error()
			}
			return &e
		}
	}
	return &Error{Status: http.StatusInternalServerError, Message: "internal error", Cause: err}
}

// JSON writes a response with this status and v as its body. If v cannot be encoded, it
// returns an error and writes nothing.
func JSON(w http.ResponseWriter, status int, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encoding an answer: %w", err)
	}
	return write(w, status, "application/json", body)
}

// Static returns a handler that answers every request with body.
func Static(mediaType string, body []byte) Handler {
	return func(w http.ResponseWriter, _ *http.Request) error {
		return write(w, http.StatusOK, mediaType, body)
	}
}

func write(w http.ResponseWriter, status int, mediaType string, body []byte) error {
	h := w.Header()
	h.Set("Content-Type", mediaType)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, err := w.Write(body)
	return err
}

// writeError writes e as the response. It ignores write errors, because they only mean
// that the client has disconnected.
func writeError(w http.ResponseWriter, e *Error) {
	h := w.Header()
	if e.RetryAfter > 0 {
		seconds := (e.RetryAfter + time.Second - 1) / time.Second
		h.Set("Retry-After", strconv.FormatInt(int64(seconds), 10))
	}
	if e.Close {
		h.Set("Connection", "close")
	}
	body := e.Body
	if body == nil {
		body = struct {
			Error string `json:"error"`
		}{e.Message}
	}
	_ = JSON(w, e.Status, body)
}

// responseWriter records whether the response has started and whether writing it failed.
type responseWriter struct {
	http.ResponseWriter
	discardBody bool // the request's method is HEAD
	started     bool // the status has been sent and cannot be changed
	failed      bool // the client does not accept more bytes
}

// WriteHeader sends the status.
func (w *responseWriter) WriteHeader(status int) {
	w.started = true
	w.ResponseWriter.WriteHeader(status)
}

// Write sends a part of the body, or discards it if the request was a HEAD.
func (w *responseWriter) Write(p []byte) (int, error) {
	w.started = true
	if w.discardBody {
		return len(p), nil
	}
	n, err := w.ResponseWriter.Write(p)
	if err != nil {
		w.failed = true
	}
	return n, err
}

// Unwrap lets http.ResponseController reach the original writer.
func (w *responseWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
