// Package earlyanswer saves the answer of a server that refuses an upload and closes the connection.
//
// net/http reports whichever it notices first, the answer or the failed write. The package does not
// know what is uploaded.
package earlyanswer

import (
	"context"
	"net/http/httptrace"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
)

// patience is how long a failed write waits for an answer. That has arrived before the write failed, if at all.
const patience = time.Second

// Prefer returns a context for one request, in which a failed write is not reported until the answer
// has had time to be read. Call done when the request has returned.
func Prefer(ctx context.Context) (_ context.Context, done func()) {
	waiting, done := context.WithCancel(ctx)
	wrote := func(info httptrace.WroteRequestInfo) {
		if info.Err == nil {
			return
		}
		times.Sleep(waiting, patience)
	}
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteRequest: wrote}), done
}
