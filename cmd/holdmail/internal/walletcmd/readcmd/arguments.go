package readcmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/typed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// argument is the number of a message, the name of a contact, or a DID.
type argument string

// UnmarshalText implements encoding.TextUnmarshaler. It refuses a text that can be none of the three.
func (a *argument) UnmarshalText(text []byte) error {
	*a = argument(text)
	_, isNumber := a.number()
	switch word := string(text); {
	case strings.TrimSpace(word) == "":
		return errors.New("want a name or a number")
	case strings.Contains(word, "://") && !contacts.IsDID(word):
		return fmt.Errorf("%s is neither a name nor a number", typed.Quote(word))
	case !isNumber && strings.Trim(word, "0123456789") == "":
		return fmt.Errorf("%s is not the number of a message", typed.Quote(word))
	}
	return nil
}

// number returns the number of a message. Digits are never a name, even if a contact has that name.
func (a argument) number() (int, bool) { return wallet.ParseNumber(string(a)) }

// numbers returns the numbers among the arguments.
func (r Read) numbers() (numbers []int) {
	for _, a := range r.Which {
		if n, ok := a.number(); ok {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// name returns the argument that chooses a conversation, or "".
func (r Read) name() string {
	if len(r.Which) != 1 || len(r.numbers()) > 0 {
		return ""
	}
	return string(r.Which[0])
}

// folderFlags returns the flags with which another command finds the same mail folder.
func (r Read) folderFlags() string { return flag("identity", r.Identity) + flag("mail", r.Mail) }

// command returns a read of the same mail, which reveals no more than this one.
func (r Read) command(arguments string) string {
	return strings.TrimSpace("holdmail read "+arguments) + r.folderFlags() + flag("contacts", r.Contacts) +
		flag("socks", r.Socks) + flag("gatekeeper", r.Gatekeeper)
}

// flag returns a flag for a shell with a space before it, or "" if the value is empty.
func flag(name, value string) string {
	if value == "" {
		return ""
	}
	return " --" + name + " " + terminal.ShellWord(value)
}
