// Package statuspage serves the relay's status page to its operator: the figures of holdmail status, with
// charts, and what holdmail doctor would say.
//
// The page is never on the port for clients. It listens on this machine only, from the first time that
// the operator asks for a link to it. Package localpage keeps other users and other web pages out.
//
// The package does not know how the figures are collected, nor how the operator asks for a link.
package statuspage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/network/localpage"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/status"
)

// ErrOff means that the relay has no status page.
var ErrOff = errors.New("the status page is off")

// Options configure a Server.
type Options struct {
	Listen string // address and port on loopback, or the absolute path of a Unix socket; "" for no page
	Group  string // whose members may open the Unix socket; "" for none
	Status func(context.Context) status.Snapshot
	Log    *slog.Logger
	// Hints, if not nil, returns the hints that do not follow from the status.
	Hints func() []doctor.Finding
	// HostPort is the port on the loopback of a container's host that leads to the port in Listen. It counts only in a
	// container with a network of its own, on which the page then listens.
	HostPort uint16
	// Installation decides which command the page names for a new link.
	Installation status.Installation
}

// Server serves the page.
type Server struct {
	options Options
	page    *localpage.Page

	ctx     context.Context // ends when Serve ends
	stop    func()
	serving sync.WaitGroup

	mu      sync.Mutex // guards address, and the decision to listen
	address net.Addr   // nil until the first link
}

// New returns a Server that does not listen yet.
func New(o Options) *Server {
	if !container.IsIsolated() {
		o.HostPort = 0
	}
	ctx, stop := context.WithCancel(context.Background())
	own := strings.Replace(document, "{{command}}", o.Installation.Command("page"), 1)
	return &Server{options: o, page: localpage.New(own, "holdmail page"), ctx: ctx, stop: stop}
}

// Link returns a URL that opens the page once, within ten minutes. The first call starts to listen. If
// the page is on a Unix socket, the URL is for a port that ssh forwards to it.
func (s *Server) Link() (string, error) {
	address, err := s.listen()
	if err != nil {
		return "", err
	}
	host := "127.0.0.1:4238"
	switch {
	case s.options.HostPort != 0:
		host = fmt.Sprint("127.0.0.1:", s.options.HostPort)
	case address.Network() == "tcp":
		host = address.String()
	}
	return s.page.Link(host), nil
}

// listen opens the page if it is not open, and returns its address.
func (s *Server) listen() (net.Addr, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.options.Listen == "":
		return nil, ErrOff
	case s.ctx.Err() != nil:
		return nil, errors.New("the relay is stopping")
	case s.address != nil:
		return s.address, nil
	}
	l, err := open(s.options)
	if err != nil {
		return nil, err
	}
	s.serving.Go(func() { localserver.Serve(s.ctx, l, s.handler(), s.options.Log) })
	s.address = l.Addr()
	return s.address, nil
}

func open(o Options) (net.Listener, error) {
	if filepath.IsAbs(o.Listen) {
		return localserver.ListenUnix(o.Listen, o.Group)
	}
	if _, port, err := net.SplitHostPort(o.Listen); err == nil && o.HostPort != 0 {
		return net.Listen("tcp4", ":"+port) // the container's IPv6 address may be public
	}
	return net.Listen("tcp", o.Listen)
}

// Serve lets the page be open until ctx ends. Then it ends all requests.
func (s *Server) Serve(ctx context.Context) {
	<-ctx.Done()
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.serving.Wait()
}
