package walletcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/carrier"
)

// replaceIdentity saves an identity in the place of another, which it sets aside. Then it prints the DID. After an error
// the file has one of the two.
func replaceIdentity(created *identity.Identity, file string) error {
	if _, err := identity.Open(file); err != nil {
		return fmt.Errorf("--replace sets aside only an identity: %w", err)
	}
	next := file + ".new-" + rand.Text()[:10]
	defer os.Remove(next) // does nothing once the file is renamed
	if err := created.Save(next); err != nil {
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
	aside := file
	for n := 1; paths.IsTaken(aside) || paths.IsTaken(mailOf(aside)); n++ {
		aside = asideName(file, n)
	}
	if os.Mkdir(mailOf(file), 0o700) == nil { // to lock out a read that is about to save its first message
		defer os.Remove(mailOf(aside)) // both only if they are empty
		defer os.Remove(mailOf(file))
	}
	unlock, err := lockMail(mailOf(file), mailLockTimeout)
	if err != nil {
		return err
	}
	defer unlock()
	moves := []move{{file, aside}}
	if paths.IsTaken(mailOf(file)) {
		moves = append(moves, move{mailOf(file), mailOf(aside)})
	}
	if err := renameAll(append(moves, move{next, file})); err != nil {
		return err
	}
	cli.Warn("the previous identity is now %s: pass that file to --identity to get its mail", aside)
	return durable.SyncNames(filepath.Dir(file))
}

// move is the renaming of a file or a folder.
type move struct{ from, to string }

// renameAll makes the moves in their order. After an error it undoes them.
func renameAll(moves []move) error {
	for i, m := range moves {
		err := os.Rename(m.from, m.to)
		if err == nil {
			continue
		}
		if errors.Is(err, syscall.EBUSY) {
			err = fmt.Errorf("%s is a mount, which cannot be set aside: mount its folder instead", m.from)
		}
		for _, done := range slices.Backward(moves[:i]) {
			err = errors.Join(err, os.Rename(done.to, done.from))
		}
		return err
	}
	return nil
}

func asideName(file string, n int) string {
	return fmt.Sprintf("%s-old-%d.json", strings.TrimSuffix(file, ".json"), n)
}

// oldIdentity is an identity that setAside has renamed.
type oldIdentity struct {
	*identity.Identity
	file   string
	number int
}

// asidesOf returns the identities that were set aside from a file and can be opened, the latest first.
func asidesOf(file string) (all []oldIdentity) {
	entries, _ := os.ReadDir(filepath.Dir(file)) // without them, there are none to report
	for _, e := range entries {
		name := strings.TrimSuffix(e.Name(), ".json")
		n, err := strconv.Atoi(name[strings.LastIndex(name, "-")+1:])
		aside := asideName(file, n)
		if err != nil || filepath.Base(aside) != e.Name() {
			continue
		}
		if opened, err := identity.Open(aside); err == nil {
			all = append(all, oldIdentity{opened, aside, n})
		}
	}
	slices.SortFunc(all, func(a, b oldIdentity) int { return cmp.Compare(b.number, a.number) })
	return all
}

// adviseOnOldAddresses says how mail for the identities that were set aside from a file reaches its present one.
func adviseOnOldAddresses(ctx context.Context, file, socks string) {
	present, err := identity.Open(file)
	asides := asidesOf(file)
	if err != nil || len(asides) == 0 {
		return
	}
	relays := relaysOf(present)
	fmt.Fprintln(os.Stderr, `holdmail: "holdmail read" asks the relays of the new identity whether mail waits for an old one. `+
		"If they must not learn that both are yours, move the old file and its mail to another folder.")
	network := carrier.NewNetwork(socks)
	isHere := func(relay string) bool { return network.IsHere(ctx, relay) }
	stays := slices.ContainsFunc(relays, isHere)
	for _, old := range asides {
		for _, relay := range relaysOf(old.Identity) {
			if stays && isHere(relay) { // one relay has two names
				relays = append(slices.Clip(relays), relay)
			}
		}
		cli.WarnEach(old.advice(relays, source{socks: socks}))
		if slices.ContainsFunc(postman{identityFile: old.file}.entries(), entry.IsOpen) {
			cli.Warn("letters of the old address are still in its outbox; if you move its files, only a command with their --identity sends them. "+
				"To list them, run: holdmail outbox --identity %s", terminal.ShellWord(old.file))
		}
	}
}

// advice says what to do about the relays of an old identity that are not among the present ones.
func (old oldIdentity) advice(present []string, s source) (lines []string) {
	theirs := relaysOf(old.Identity)
	unasked := slices.DeleteFunc(slices.Clone(theirs), func(relay string) bool { return isListed(present, relay) })
	if len(unasked) == 0 {
		return nil
	}
	lines = []string{fmt.Sprintf("read will not notice mail for the old address at %s; to get it, run from time to time: %s",
		strings.Join(unasked, " and "), s.command(old, ""))}
	if len(unasked) < len(theirs) || len(present) == 0 || carrier.IsAtHome(present[0]) && !strings.HasPrefix(present[0], "https:") {
		return lines // it has been forwarded, or a relay cannot forward to the present one
	}
	for _, relay := range unasked {
		lines = append(lines, fmt.Sprintf("to have new mail sent on from there, run: holdmail policy forward-to %s --relay %s%s",
			terminal.ShellWord(present[0]), terminal.ShellWord(relay), s.flags(old)))
	}
	return lines
}

// command returns the command that gets the mail of an old identity from a relay, or from its own if that is "".
func (s source) command(old oldIdentity, relay string) string {
	command := "holdmail read" + s.flags(old)
	if old.AgreementKey() == nil {
		command = "holdmail fetch" + s.flags(old) + " --out " + terminal.ShellWord(strings.TrimSuffix(old.file, ".json")+".envelopes")
	}
	if relay != "" && !isListed(relaysOf(old.Identity), relay) {
		command += " --relay " + terminal.ShellWord(relay)
	}
	return command
}

// flags returns the flags with which a command uses an old identity, and reveals no more than this one.
func (s source) flags(old oldIdentity) string {
	flags := " --identity " + terminal.ShellWord(old.file)
	if s.socks != "" {
		flags += " --socks " + terminal.ShellWord(s.socks)
	}
	return flags
}
