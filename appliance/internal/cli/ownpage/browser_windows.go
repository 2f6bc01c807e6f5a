package ownpage

import (
	"os"

	"golang.org/x/sys/windows"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

// openBrowser shows the page in the default browser. Only this user and the administrators can read its arguments.
func openBrowser(page *localserver.Page, host string) error {
	if os.Getenv("SSH_CONNECTION") != "" {
		return errNoBrowser
	}
	return windows.ShellExecute(0, windows.StringToUTF16Ptr("open"), windows.StringToUTF16Ptr(page.Link(host)), nil, nil, windows.SW_SHOWNORMAL)
}
