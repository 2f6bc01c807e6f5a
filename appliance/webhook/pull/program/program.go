// Package program hands the requests of webhooks to programs of the home computer: to one that
// listens for HTTP, or to one that is run for each request.
//
// It passes on each request as the sender made it, except for headers and parameters that a program may trust and a sender
// could forge. It does not know which requests to hand over, nor when to try again: pull.Pull decides that.
//
// This package is a part of the program holdmail. To receive webhooks, begin with
// [github.com/holdmail/holdmail/appliance/webhook/pull].
package program

import (
	"io"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// New returns the Handler for a target: an http or https URL as for NewHTTP, or exec: and the path of
// a program as for NewExec.
func New(to string, timeout time.Duration, log io.Writer) (pull.Handler, error) {
	if path, isCommand := target.Command(to); isCommand {
		return NewExec(path, timeout, log)
	}
	return NewHTTP(to, timeout)
}

// DefaultTimeout returns how long a target may take for a request of a hook if its owner has set no timeout. A script gets
// an hour, because it does its work before it ends. A web server gets a minute, and so does a script for events that must not run late.
func DefaultTimeout(to string, h pull.Hook) time.Duration {
	if _, isCommand := target.Command(to); isCommand && h.MaxAge == 0 {
		return time.Hour
	}
	return time.Minute
}
