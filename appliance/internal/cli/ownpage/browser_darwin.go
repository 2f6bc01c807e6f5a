package ownpage

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

// openBrowser shows the page in the default browser. The link goes through a pipe, because every user can read the
// arguments of a program such as open.
func openBrowser(page *localserver.Page, host string) error {
	if os.Getenv("SSH_CONNECTION") != "" {
		return errNoBrowser
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	command := exec.CommandContext(ctx, "/usr/bin/osascript", "-")
	command.Stdin = strings.NewReader(fmt.Sprintf("open location %q\n", page.Link(host)))
	return command.Run()
}
