// Package ownpage starts a page that a command serves to its own user: it listens on loopback, prints links, and opens
// the browser.
//
// It does not know what the page shows. Package localpage decides who may call.
package ownpage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

var errNoBrowser = errors.New("this session has no browser")

// Launch listens on loopback, prints a link to page, and opens it in a browser. Until ctx ends, Enter prints another link.
// The caller must serve the page on the listener.
//
// With port 0, the port differs each time, so no other user can have left a script in the browser for this origin.
// Any other port is meant for a tunnel that already exists.
func Launch(ctx context.Context, page *localserver.Page, port uint16) (net.Listener, error) {
	l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return nil, err
	}
	host := l.Addr().String()
	fmt.Printf("%s\n\nThe link works once, within ten minutes. The page stays open until you press Ctrl-C, or until it has been out of sight for a day.\n", page.Link(host))
	if container.Networks() != nil {
		cli.Warn("the page is on the container's own loopback: to open it, run this command in a container with the host's network (docs/docker.md)")
	} else if err := openBrowser(page, host); errors.Is(err, errNoBrowser) && port == 0 {
		printTunnel(l.Addr().(*net.TCPAddr).Port)
	} else if err != nil && !errors.Is(err, errNoBrowser) {
		cli.Warn("the browser cannot be started, so open the link yourself: %v", err)
	}
	if cli.IsTerminal(os.Stdin) {
		fmt.Println("\nPress Enter for a new link, such as for another tab.")
		// Nobody waits for this, because a read of the terminal cannot be interrupted.
		go onEnter(ctx, os.Stdin, func() { fmt.Println(page.Link(host)) })
	}
	return l, nil
}

// inputInterval is the time between two looks at a terminal that has no input for this process.
const inputInterval = 200 * time.Millisecond

// onEnter calls do when a line is typed at a terminal, until ctx ends or the terminal fails.
func onEnter(ctx context.Context, terminal *os.File, do func()) {
	for typed := make([]byte, 4096); ctx.Err() == nil; time.Sleep(inputInterval) {
		if !mayRead(terminal) {
			continue
		}
		n, err := terminal.Read(typed)
		if err != nil && !errors.Is(err, io.EOF) { // a terminal goes on after Ctrl-D
			return
		}
		if bytes.ContainsAny(typed[:n], "\r\n") {
			do()
		}
	}
}

func printTunnel(port int) {
	name, err := os.Hostname()
	if err != nil {
		name = "HOST"
	}
	fmt.Printf("To open it on another computer, run this there first:\n\n    ssh -L %d:127.0.0.1:%d %s\n", port, port, name)
}
