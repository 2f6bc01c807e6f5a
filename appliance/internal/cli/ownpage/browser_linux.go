package ownpage

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

// openBrowser shows the page in the browser of the variable BROWSER, or else of the desktop. Every user can read the
// arguments of that program, so it gets a link of its own, which only a connection of this user can spend.
func openBrowser(page *localserver.Page, host string) error {
	if os.Getenv("WSL_DISTRO_NAME")+os.Getenv("WSL_INTEROP") != "" {
		return nil // root carries the connections of a browser on Windows, so only the printed link works; it needs no tunnel
	}
	browser, _, _ := strings.Cut(os.Getenv("BROWSER"), ":")
	if os.Getenv("SUDO_USER") != "" || browser == "" && os.Getenv("DISPLAY")+os.Getenv("WAYLAND_DISPLAY") == "" {
		return errNoBrowser
	}
	if _, err := os.Stat(tcp4Table); err != nil {
		return err
	}
	words := strings.Fields(strings.ReplaceAll(cmp.Or(browser, "xdg-open"), "%s", ""))
	if len(words) == 0 {
		return errors.New("BROWSER names no program")
	}
	link := page.LinkFor(host, func(r *http.Request) bool { return isFromUser(r, os.Geteuid()) })
	command := exec.Command(words[0], append(words[1:], link)...)
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // so that Ctrl-C leaves the browser open
	if err := command.Start(); err != nil {
		return err
	}
	go func() { _ = command.Wait() }() // nobody waits for this, because the browser may outlive the page
	return nil
}

// The kernel's tables of TCP sockets. A socket for IPv6 can also call an IPv4 address.
const (
	tcp4Table = "/proc/net/tcp"
	tcp6Table = "/proc/net/tcp6"
)

// isFromUser reports whether the other end of a request's connection is a socket of a user on this machine.
func isFromUser(r *http.Request, uid int) bool {
	server, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	if !isTCP || err != nil {
		return false
	}
	from, to := client.Addr().As16(), server.AddrPort().Addr().As16()
	return hasSocket(tcp4Table, inTable(from[12:], client.Port()), inTable(to[12:], uint16(server.Port)), uid) ||
		hasSocket(tcp6Table, inTable(from[:], client.Port()), inTable(to[:], uint16(server.Port)), uid)
}

// inTable returns an address and a port as the kernel's tables have them.
func inTable(ip []byte, port uint16) (text string) {
	for ; len(ip) > 0; ip = ip[4:] {
		text += fmt.Sprintf("%08X", binary.NativeEndian.Uint32(ip))
	}
	return fmt.Sprintf("%s:%04X", text, port)
}

// hasSocket reports whether a table has an established connection of a user. A closed one is listed as root's.
func hasSocket(table, local, remote string, uid int) bool {
	const established = "01"
	text, _ := os.ReadFile(table) // a table that cannot be read has no sockets
	for row := range strings.Lines(string(text)) {
		if f := strings.Fields(row); len(f) > 7 && f[1] == local && f[2] == remote && f[3] == established {
			return f[7] == strconv.Itoa(uid)
		}
	}
	return false
}
