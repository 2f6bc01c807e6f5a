package relaycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/wallet/walletcmd"
	"github.com/holdmail/holdmail/appliance/status"
)

// MailboxCommands are the sub-commands of holdmail mailbox.
type MailboxCommands struct {
	Show  walletcmd.MailboxShow `cmd:"" help:"List the messages that a relay holds for an identity: id, bytes, age and keys."`
	Allow mailboxAllow          `cmd:"" help:"Let the relay on this machine keep mail for an owner."`
	Deny  mailboxDeny           `cmd:"" help:"Stop the relay on this machine from accepting mail for an owner."`
	List  mailboxList           `cmd:"" help:"Print the owners whose mail the relay on this machine keeps."`
}

// listFlags find the file with the list of owners.
type listFlags struct {
	File string `placeholder:"FILE" help:"File with the list of owners; the default is the file that HOLDMAIL_MAILBOXES names."`
	relaycli.ServiceSettings
}

// path returns the path of the list. Without a flag, it is the one in the settings of the relay service.
func (f listFlags) path() (string, error) {
	if f.File != "" {
		return f.File, nil
	}
	loaded, err := f.Installation().Load()
	if err != nil {
		return "", cli.AsRoot(err)
	}
	c := loaded.Config
	switch {
	case c.Mailboxes.File != "":
		return c.Mailboxes.File, nil
	case !c.Mailboxes.Closed():
		how := cmp.Or(f.Candidates().How(), status.ByHand) // with sudo if this command has it
		return "", fmt.Errorf("%w: to start a list and stay open, first run %s; to keep mail only for those on the list, first run %s",
			errNoList, how.Command("mailbox allow '*'"), how.Command("setup --close DID"))
	case slices.ContainsFunc(c.Settings, func(s config.Setting) bool { return s.Name == "HOLDMAIL_MAILBOXES" && s.From == config.FromEnvironment }):
		return "", errors.New("the owners are listed in the environment variable HOLDMAIL_MAILBOXES, and not in a file: change that variable, with commas between the DIDs, and restart the relay")
	}
	return "", errListInSettings
}

var (
	errNoList         = errors.New("the relay keeps mail for everybody, and has no list of owners (HOLDMAIL_MAILBOXES does not name a file)")
	errListInSettings = errors.New("the owners are listed in the setting HOLDMAIL_MAILBOXES, and not in a file: holdmail config shows them, and holdmail mailbox allow DID moves them to a file")
)

// mailboxAllow adds owners to the list.
type mailboxAllow struct {
	listFlags
	Notify string   `placeholder:"URL" help:"URL that the relay calls when mail for the owner arrives, such as a topic of ntfy."`
	Name   *string  `placeholder:"NAME" help:"Give one owner a short link to the form, such as https://mail.example.org/to/NAME, and print it. Whoever guesses the name learns the DID."`
	Owners []string `arg:"" name:"did" did:"" help:"DIDs of the owners, names of your contacts, or '*' to keep mail for everyone else too."`
}

// Run returns once the list is on the disk. A list in the settings file moves to a file of its own, because friends are
// told that this command lets them in. An open relay gets a list only if * is on it, so that this command never closes one.
func (a mailboxAllow) Run(ctx context.Context) error {
	path, errPath := a.path()
	staysOpen := errors.Is(errPath, errNoList) && slices.Contains(a.Owners, owners.Everyone)
	if errPath != nil && !errors.Is(errPath, errListInSettings) && !staysOpen {
		return errPath
	}
	ids, err := resolveNames(a.Owners)
	if err != nil {
		return err
	}
	naming, err := a.planName(ids)
	if err != nil {
		return fmt.Errorf("--name: %w; nothing was changed", err)
	}
	if errPath != nil {
		if path, err = moveListToFile(ctx, a.Installation(), nil, staysOpen); err != nil {
			return err
		}
	}
	if naming != nil {
		err = naming.write(path, a.Notify)
	} else {
		err = owners.AllowAll(path, ids, a.Notify)
	}
	if err != nil {
		return cli.AsRoot(err)
	}
	if a.Notify != "" { // the URL may be a secret
		cli.WarnIfReadable(path)
	}
	return nil
}

// mailboxDeny removes owners from the list.
type mailboxDeny struct {
	listFlags
	Owners []string `arg:"" name:"did" help:"DIDs of the owners, names of your contacts, or * for everyone who is not on the list."`
}

// Run returns once the list is on the disk.
func (d mailboxDeny) Run() error {
	path, err := d.path()
	if err != nil {
		return err
	}
	if err := unwrapUnlisted(path, d.Owners); err != nil {
		return err
	}
	ids, err := resolveNames(d.Owners)
	if err != nil {
		return err
	}
	return cli.AsRoot(owners.DenyAll(path, ids))
}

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
			return nil, fmt.Errorf("%.70s: want a DID, or the name of a contact in %s", displayname.Text(name), path)
		}
		fmt.Printf("%s is %s\n", displayname.Text(c.Name), terminal.Line(string(c.DID)))
		resolved[i] = string(c.DID)
	}
	return resolved, nil
}

// isName reports whether an argument is the name of a contact. Unlike a DID, a name has no colon.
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

// unwrapUnlisted unwraps each pasted DID in typed, unless the list at path has it in that very spelling. An entry that
// was stored with a full stop can then still be removed.
func unwrapUnlisted(path string, typed []string) (err error) {
	text, _ := owners.ReadFile(path) // the change of the list reports the error
	listed := strings.Fields(string(text))
	for i, owner := range typed {
		if strings.HasSuffix(owner, ".") && slices.Contains(listed, owner) {
			continue
		}
		if typed[i], err = cli.UnwrapDID(owner); err != nil {
			return err
		}
	}
	return nil
}

// CloseRelay makes a relay keep mail only for the owners on its list, and adds owners to that list. Each is a DID or
// the name of a contact.
func CloseRelay(ctx context.Context, relay installed.Relay, added []string) error {
	added, err := resolveNames(added)
	if err != nil {
		return fmt.Errorf("--close: %w", err)
	}
	for i, owner := range added {
		added[i] = strings.TrimSpace(owner)
		if !strings.HasPrefix(added[i], "did:") {
			return fmt.Errorf("--close: %q is not a DID", owner)
		}
	}
	if _, err := entered("HOLDMAIL_MAILBOXES", strings.Join(added, ",")); err != nil {
		return err
	}
	_, err = moveListToFile(ctx, relay, added, false)
	return err
}

// moveListToFile gives a relay a file with its present owners and the added ones, and returns the path. The relay is
// closed afterwards, unless open is set.
func moveListToFile(ctx context.Context, relay installed.Relay, added []string, open bool) (list string, err error) {
	before, err := changeable(ctx, relay, "HOLDMAIL_MAILBOXES")
	if err != nil {
		return "", err
	}
	list = cmp.Or(before.Mailboxes.File, filepath.Join(before.DataFolder, "owners"))
	if !paths.Exists(filepath.Dir(list)) {
		return "", fmt.Errorf("%s is missing: start the relay once, or mount its disk", filepath.Dir(list))
	}
	for _, owner := range before.Mailboxes.Owners {
		added = append(added, string(owner))
	}
	set := map[string]string{"HOLDMAIL_MAILBOXES": list}
	if err := checkContainerAllows(set); err != nil {
		return "", err
	}
	// This comes before the change, which locks the folder of the settings: the list may be in the same folder.
	if err := writeOwners(list, added, open); err != nil {
		return "", cli.AsRoot(err)
	}
	change := installed.Change{Set: set}
	if !open {
		change.Test = func(ctx context.Context, c config.Config) error { return testClosed(ctx, relay, c) }
	}
	_, err = applyChange(ctx, relay, change)
	if err == nil {
		cli.PrintDetail("the list is " + list + ": holdmail mailbox list shows it, and mailbox allow and deny change it")
	}
	return list, err
}

func writeOwners(list string, added []string, open bool) error {
	if open {
		return owners.AllowAll(list, append(added, owners.Everyone), "")
	}
	if err := owners.AllowAll(list, added, ""); err != nil {
		return err
	}
	if err := owners.Deny(list, owners.Everyone); !errors.Is(err, owners.ErrNotListed) {
		return err
	}
	return nil
}

// testClosed sends mail to a stranger, which the relay must refuse.
func testClosed(ctx context.Context, relay installed.Relay, c config.Config) error {
	local, err := installed.Client(c)
	if err != nil {
		return err
	}
	refused := false
	if err := local.Selftest(ctx, client.SelftestOptions{}, func(s client.Step) { refused = s.Name == client.StepClosed }); err != nil {
		return fmt.Errorf("testing the relay: %w", err)
	}
	if !refused {
		return errors.New("the relay still accepts mail for a stranger: see holdmail config")
	}
	cli.PrintDetail("ok    mail for a stranger is refused")
	if s, err := relaycli.AskRelay(ctx, relay.WithoutCallerEnv().Sockets(), control.Status); err == nil && s.Access != nil {
		fmt.Println("ok   ", s.Access.Summary())
	}
	return nil
}
