package wallet

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// otherAddresses returns the mail folders of the owner's other addresses. Beside a folder of --mail, those are the
// folders in which a read without that flag numbers the mail of the old identities.
func (f MailFlags) otherAddresses(folder inbox.Inbox) []inbox.Inbox {
	others := folder.Siblings()
	file, err := IdentityFile(f.Identity)
	if f.Mail == "" || err != nil {
		return others
	}
	for _, other := range inbox.Inbox(MailOf(file)).Siblings() {
		isOther := func(known inbox.Inbox) bool { return paths.Same(string(known), string(other)) }
		if !isOther(folder) && !slices.ContainsFunc(others, isOther) {
			others = append(others, other)
		}
	}
	return others
}

// checkUnique returns an error if another address has had the number of an entry for another message, unless the flags
// name the identity. A deleted message counts, because the command may be a repeat.
func (f MailFlags) checkUnique(folder inbox.Inbox, entries []inbox.Entry, numbers []int) error {
	file, err := IdentityFile(f.Identity)
	if f.Identity != "" || err != nil {
		return err
	}
	others := f.otherAddresses(folder)
	for _, other := range others {
		ids, _ := other.IDs() // nobody has seen a number in a folder that cannot be read
		for _, e := range entries {
			if id, had := ids[e.Number]; had && id != e.ID {
				return fmt.Errorf("more than one of your addresses has had a message %d, so name the identity\nfor the message in %s, run: %s%s",
					e.Number, folder, MailFlags{file, f.Mail}.repeat(e.Number, numbers), f.adviceFor(others, e.Number, numbers))
			}
		}
	}
	return nil
}

// ErrElsewhere returns an error with the command to type if another address has a message with a number that folder
// lacks, and otherwise nil. numbers are all those of the command.
func (f MailFlags) ErrElsewhere(folder inbox.Inbox, number int, numbers []int) error {
	advice := f.adviceFor(f.otherAddresses(folder), number, numbers)
	if advice == "" {
		return nil
	}
	return fmt.Errorf("no message has the number %d in %s, but another of your addresses has one%s", number, folder, advice)
}

// adviceFor returns a line with a command for each folder that has a message with a number.
func (f MailFlags) adviceFor(folders []inbox.Inbox, number int, numbers []int) (lines string) {
	for _, folder := range folders {
		if seen, _ := folder.SeenIf(func(e inbox.Entry) bool { return e.Number == number }); len(seen) > 0 {
			lines += fmt.Sprintf("\nfor the message in %s, run: %s", folder, f.leadingTo(folder).repeat(number, numbers))
		}
	}
	return lines
}

// leadingTo returns the flags for the folder of another address, whose identity file may be gone.
func (f MailFlags) leadingTo(folder inbox.Inbox) MailFlags {
	stem := strings.TrimSuffix(string(folder), ".mail")
	for _, file := range []string{stem + ".json", stem} {
		if paths.Exists(file) {
			return MailFlags{Identity: file}
		}
	}
	file, _ := IdentityFile(f.Identity) // the command has opened it
	return MailFlags{file, string(folder)}
}

// repeat returns this program's command line with f in the place of its own flags, and with one of its numbers. It keeps
// all other arguments, because a reply without its --attach or --socks would be another message.
func (f MailFlags) repeat(number int, numbers []int) string {
	words, args := []string{cli.ProgramName()}, os.Args[1:]
	for ; len(args) > 0 && args[0] != "--"; args = args[1:] {
		name, _, hasValue := strings.Cut(args[0], "=")
		n, isNumber := ParseNumber(args[0])
		isOtherNumber := isNumber && n != number && slices.Contains(numbers, n)
		switch {
		case name == "--identity" || name == "--mail":
			if !hasValue && len(args) > 1 {
				args = args[1:]
			}
		case !isOtherNumber:
			words = append(words, terminal.ShellWord(args[0]))
		}
	}
	words = append(words, "--identity", terminal.ShellWord(f.Identity))
	if f.Mail != "" {
		words = append(words, "--mail", terminal.ShellWord(f.Mail))
	}
	for _, argument := range args {
		words = append(words, terminal.ShellWord(argument))
	}
	return strings.Join(words, " ")
}
