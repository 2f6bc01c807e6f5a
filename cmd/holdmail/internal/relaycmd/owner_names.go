package relaycmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/owners"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/typed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/contacts"
)

// resolveNames replaces the name of each contact with its DID, and prints which DID that is. It reads the contacts only if
// there is a name.
func resolveNames(entered []string) ([]string, error) {
	if !slices.ContainsFunc(entered, isName) {
		return entered, nil
	}
	path, err := callerContacts()
	if err != nil {
		return nil, err
	}
	list, err := contacts.Read(path)
	if err != nil {
		return nil, err
	}
	resolved := slices.Clone(entered)
	for i, name := range entered {
		if !isName(name) {
			continue
		}
		c, ok := list.Named(name)
		if !ok {
			return nil, fmt.Errorf("%.70s: want a DID, or the name of a contact in %s", typed.Text(name), path)
		}
		fmt.Printf("%s is %s\n", typed.Text(c.Name), terminal.Line(string(c.DID)))
		resolved[i] = string(c.DID)
	}
	return resolved, nil
}

// isName reports whether an owner can only be meant as a name. No name has a colon.
func isName(owner string) bool {
	owner = strings.TrimSpace(owner)
	return owner != "" && owner != owners.Everyone && !strings.Contains(owner, ":")
}

// callerContacts returns the path of the user's contacts. Under sudo, that is the user who has called it.
func callerContacts() (string, error) {
	if home, ok := installed.SudoHome(); ok && os.Geteuid() == 0 {
		return filepath.Join(home, ".config", "holdmail", "contacts"), nil
	}
	return cli.DefaultFile("", "contacts")
}
