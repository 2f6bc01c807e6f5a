// The room wallet is the side of a mailbox's owner: identity, send, read, inbox and policy. Its commands are in the packages
// below whose names end in cmd.
// The room wallet may import: cli, config, client, network, status, outgoing, policy, storage, did, base.
package wallet

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// nextMark follows the name of an identity file in the name of the file that is about to replace it.
const nextMark = ".new-"

// ReplaceIdentity saves an identity in the place of another, which it sets aside. Then it prints the DID. After an error
// the file has one of the two.
func ReplaceIdentity(created *identity.Identity, file string) error {
	if _, err := identity.Open(file); err != nil {
		return fmt.Errorf("%w; holdmail sets aside only an identity: move that file away, or choose another with --file", err)
	}
	next := file + nextMark + rand.Text()[:10]
	defer durable.Remove(next) // does nothing once the file is renamed
	if err := owned.Create(next, file, created.Save); err != nil {
		return fmt.Errorf("the identity in %s stays, because the new one cannot be saved: %w", file, err)
	}
	if err := setAside(file, next); err != nil {
		return err
	}
	_, err := fmt.Println(created.DID())
	return err
}

// setAside gives an identity file and the folder with its mail names that are not in use, and gives its name to next.
func setAside(file, next string) error {
	aside := freeAsideName(file)
	if owned.Mkdir(MailOf(file)) == nil { // to lock out a read that is about to save its first message
		defer os.Remove(MailOf(aside)) // both only if they are empty
		defer os.Remove(MailOf(file))
	}
	unlock, err := lockMail(MailOf(file), mailLockTimeout)
	if err != nil {
		return err
	}
	defer unlock()
	moves := []move{{file, aside}}
	if paths.IsTaken(MailOf(file)) {
		moves = append(moves, move{MailOf(file), MailOf(aside)})
	}
	if err := renameAll(append(moves, move{next, file})); err != nil {
		return err
	}
	cli.Warn("the previous identity is now %s: pass that file to --identity to get its mail", aside)
	return paths.SyncFolder(filepath.Dir(file))
}

// move is the renaming of a file or a folder.
type move struct{ from, to string }

// renameAll makes the moves in their order. After an error it undoes them.
func renameAll(moves []move) error {
	for i, m := range moves {
		err := durable.Rename(m.from, m.to)
		if err == nil {
			continue
		}
		err = explainRename(m.from, err)
		for _, done := range slices.Backward(moves[:i]) {
			err = errors.Join(err, durable.Rename(done.to, done.from))
		}
		return err
	}
	return nil
}

// freeAsideName returns a name that neither an identity nor mail has. Its number is the highest, because it is the latest.
func freeAsideName(file string) string {
	n := 1
	if all := AsidesOf(file); len(all) > 0 {
		n = all[0].number + 1
	}
	for paths.IsTaken(asideName(file, n)) || paths.IsTaken(MailOf(asideName(file, n))) {
		n++
	}
	return asideName(file, n)
}

func asideName(file string, n int) string {
	return fmt.Sprintf("%s-old-%d.json", strings.TrimSuffix(file, ".json"), n)
}

// IsAside reports whether a file has the name of an identity that was set aside.
func IsAside(file string) bool {
	is, _ := filepath.Match("*-old-[0-9]*.json", filepath.Base(file)) // the pattern is valid
	return is
}

// OldIdentity is an identity that ReplaceIdentity has set aside.
type OldIdentity struct {
	*identity.Identity
	File   string
	number int
}

// AsidesOf returns the identities that were set aside from a file and can be opened, the latest first.
func AsidesOf(file string) []OldIdentity { return openAsides(listAsides(file)) }

// KnownAsides keeps the result of AsidesOf until a file changes. The zero value is ready, and safe for concurrent use.
type KnownAsides struct {
	listed, opened paths.Cache[[]OldIdentity]
}

// Of is like AsidesOf.
func (k *KnownAsides) Of(file string) []OldIdentity {
	listed, _ := k.listed.Get(func() ([]OldIdentity, error) { return listAsides(file), nil }, filepath.Dir(file))
	var files []string
	for _, old := range listed {
		files = append(files, old.File)
	}
	opened, _ := k.opened.Get(func() ([]OldIdentity, error) { return openAsides(listed), nil }, files...)
	return slices.Clone(opened)
}

// listAsides returns the files that have the name of an old identity. It opens none of them.
func listAsides(file string) (all []OldIdentity) {
	entries, _ := os.ReadDir(filepath.Dir(file)) // without them, there are none to report
	for _, e := range entries {
		name := strings.TrimSuffix(e.Name(), ".json")
		n, err := strconv.Atoi(name[strings.LastIndex(name, "-")+1:])
		aside := asideName(file, n)
		if err != nil || !strings.EqualFold(filepath.Base(aside), e.Name()) { // whether case matters is up to the disk
			continue
		}
		all = append(all, OldIdentity{nil, aside, n})
	}
	return all
}

func openAsides(listed []OldIdentity) (all []OldIdentity) {
	for _, old := range listed {
		if opened, err := identity.Open(old.File); err == nil {
			all = append(all, OldIdentity{opened, old.File, old.number})
		}
	}
	slices.SortFunc(all, func(a, b OldIdentity) int { return cmp.Compare(b.number, a.number) })
	return slices.CompactFunc(all, func(a, b OldIdentity) bool { return a.number == b.number })
}

// HasMail reports whether an old identity has a mail folder.
func (old OldIdentity) HasMail() bool { return paths.IsTaken(MailOf(old.File)) }

// Folders returns the folders that may have mail of an old identity, its own first. mail is the value of --mail, and
// --replace does not move that folder.
func (old OldIdentity) Folders(mail string) []string {
	own := MailOf(old.File)
	if mail == "" || paths.Same(mail, own) {
		return []string{own}
	}
	return []string{own, mail}
}

// Command returns the command that gets the mail of an old identity from a relay, or from its own if that is "".
func (old OldIdentity) Command(relay, socks string) string {
	command := "holdmail read" + old.Flags(socks)
	if old.AgreementKey() == nil {
		command = "holdmail fetch" + old.Flags(socks) + " --out " + terminal.ShellWord(strings.TrimSuffix(old.File, ".json")+".envelopes")
	}
	if relay != "" && !IsListed(RelaysOf(old.Identity), relay) {
		command += " --relay " + terminal.ShellWord(relay)
	}
	return command
}

// Flags returns the flags with which a command uses an old identity, and reveals no more than a command with
// this value of --socks.
func (old OldIdentity) Flags(socks string) string {
	flags := " --identity " + terminal.ShellWord(old.File)
	if socks != "" {
		flags += " --socks " + terminal.ShellWord(socks)
	}
	return flags
}
