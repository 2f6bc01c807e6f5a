// Package localserver serves HTTP to the few clients that show an operator how the relay is doing. Their
// requests and answers are small, so it can limit connections and times much more than for mail.
//
// It does not know what the clients ask for, nor who may connect.
package localserver

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"time"

	"golang.org/x/net/netutil"
)

const (
	// maxClients is how many connections are open at the same time. Others wait, so that they cannot use
	// up the files that the relay may open.
	maxClients = 16
	// requestTimeout is how long a client may take to send a request.
	requestTimeout = 5 * time.Second
	// AnswerTimeout is how long a request may take in all.
	AnswerTimeout = time.Minute
	// stopTimeout is how long running requests may take to notice that the relay stops.
	stopTimeout = time.Second
)

// ListenUnix opens a Unix socket that only the relay's user and root can open, and the members of group
// unless that is empty. It replaces the socket of a dead relay, and no other file.
//
// On Windows it listens on loopback, and path is a private file with the port and the passwords for Ask.
func ListenUnix(path, group string) (net.Listener, error) { return listen(path, group) }

// Serve answers requests until ctx ends. Then it closes l and ends the requests.
func Serve(ctx context.Context, l net.Listener, h http.Handler, log *slog.Logger) {
	server := &http.Server{
		Handler:        h,
		ReadTimeout:    requestTimeout,
		WriteTimeout:   AnswerTimeout,
		MaxHeaderBytes: 16 << 10, // browsers send the cookies of all programs at an address
		ErrorLog:       slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		BaseContext:    func(net.Listener) context.Context { return ctx },
	}
	server.SetKeepAlivesEnabled(false)
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = server.Serve(netutil.LimitListener(l, maxClients)) // ends with Shutdown
	}()
	<-ctx.Done()
	stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	if server.Shutdown(stop) != nil {
		_ = server.Close() // there is no better way to end them
	}
	<-served
}
