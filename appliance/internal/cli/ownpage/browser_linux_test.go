package ownpage

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

func TestTheBrowserGetsALinkThatWorksOnce(t *testing.T) {
	folder := t.TempDir()
	check(t, os.WriteFile(filepath.Join(folder, "xdg-open"), []byte("#!/bin/sh\necho \"$1\" >\"$0.link\"\n"), 0o700))
	pipe := filepath.Join(folder, "xdg-open.link")
	check(t, syscall.Mkfifo(pipe, 0o600))
	t.Setenv("PATH", folder)
	for _, name := range []string{"BROWSER", "DISPLAY", "WAYLAND_DISPLAY", "SUDO_USER", "WSL_DISTRO_NAME", "WSL_INTEROP"} {
		t.Setenv(name, "")
	}
	page, server := localserver.NewPage("", ""), httptest.NewUnstartedServer(nil)
	defer server.Close()
	host := server.Listener.Addr().String()
	if err := openBrowser(page, host); !errors.Is(err, errNoBrowser) {
		t.Errorf("without a desktop: got %v, want %v", err, errNoBrowser)
	}
	t.Setenv("WAYLAND_DISPLAY", "wayland-0")
	check(t, openBrowser(page, host))
	server.Config.Handler = page.Handler(nil)
	server.Start()
	link, err := os.ReadFile(pipe)
	check(t, err)
	for _, want := range []int{http.StatusOK, http.StatusUnauthorized} {
		if got := spend(t, string(link)); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
}

func TestUnderWSLNoBrowserStartsAndNoTunnelIsAdvised(t *testing.T) {
	t.Setenv("WSL_DISTRO_NAME", "Debian")
	for _, browser := range []string{"", "/no/such/browser"} {
		t.Setenv("BROWSER", browser)
		check(t, openBrowser(localserver.NewPage("", ""), "127.0.0.1:1"))
	}
}

func TestAnotherUserCannotSpendTheLinkOfTheBrowser(t *testing.T) {
	page, server := localserver.NewPage("", ""), httptest.NewUnstartedServer(nil)
	defer server.Close()
	link := page.LinkFor(server.Listener.Addr().String(), func(r *http.Request) bool { return isFromUser(r, os.Geteuid()+1) })
	server.Config.Handler = page.Handler(nil)
	server.Start()
	if got := spend(t, link); got != http.StatusUnauthorized {
		t.Errorf("got %d, want 401", got)
	}
}

// spend returns the status with which the page responds to the secret of a link.
func spend(t *testing.T, link string) int {
	t.Helper()
	base, secret, _ := strings.Cut(strings.TrimSpace(link), "#")
	r, err := http.NewRequest(http.MethodPost, base+"session", nil)
	check(t, err)
	r.Header.Set("Authorization", "Bearer "+secret)
	res, err := http.DefaultClient.Do(r)
	check(t, err)
	res.Body.Close()
	return res.StatusCode
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
