package pagecmd

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/operator"
)

func TestTheBrowserGetsALinkThatWorksOnce(t *testing.T) {
	folder := t.TempDir()
	check(t, os.WriteFile(filepath.Join(folder, "xdg-open"), []byte("#!/bin/sh\necho \"$1\" >\"$0.link\"\n"), 0o700))
	t.Setenv("PATH", folder)
	for _, name := range []string{"BROWSER", "DISPLAY", "WAYLAND_DISPLAY", "SUDO_USER"} {
		t.Setenv(name, "")
	}
	page, server := operator.NewPage(document, ""), httptest.NewUnstartedServer(nil)
	defer server.Close()
	host := server.Listener.Addr().String()
	if err := openBrowser(page, host); !errors.Is(err, errNoBrowser) {
		t.Errorf("without a desktop: got %v, want %v", err, errNoBrowser)
	}
	t.Setenv("WAYLAND_DISPLAY", "wayland-0")
	check(t, openBrowser(page, host))
	server.Config.Handler = page.Handler(nil)
	server.Start()
	var link string
	await(t, "the browser", func() (isWhole bool) {
		text, _ := os.ReadFile(filepath.Join(folder, "xdg-open.link"))
		link, isWhole = strings.CutSuffix(string(text), "\n")
		return isWhole
	})
	base, secret, _ := strings.Cut(link, "#")
	for _, want := range []int{http.StatusOK, http.StatusUnauthorized} {
		if res, _ := (visitor{t, base, secret}).call("POST", "session"); res.StatusCode != want {
			t.Errorf("got %s, want %d", res.Status, want)
		}
	}
}

func TestAnotherUserCannotSpendTheLinkOfTheBrowser(t *testing.T) {
	page, server := operator.NewPage(document, ""), httptest.NewUnstartedServer(nil)
	defer server.Close()
	link := page.LinkFor(server.Listener.Addr().String(), func(r *http.Request) bool { return isFromUser(r, os.Geteuid()+1) })
	server.Config.Handler = page.Handler(nil)
	server.Start()
	base, secret, _ := strings.Cut(link, "#")
	if res, _ := (visitor{t, base, secret}).call("POST", "session"); res.StatusCode != http.StatusUnauthorized {
		t.Errorf("got %s, want 401", res.Status)
	}
}
