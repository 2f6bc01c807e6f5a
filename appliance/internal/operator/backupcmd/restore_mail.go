package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// restoreMail restores a backup that is only a database.
func (r Restore) restoreMail(ctx context.Context, from source) (err error) {
	c, err := r.Candidates().Stopped()
	if err != nil {
		return err
	}
	had := hasOwnMail(c)
	prepared, err := from.prepareDatabase(ctx, c)
	if errors.Is(err, bolt.ErrInUse) {
		return fmt.Errorf("%w: stop the relay first (%s)", err, installed.How().Service("stop"))
	}
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	defer func() { err = errors.Join(err, prepared.Close()) }()
	printRestoration(prepared)
	if r.DryRun {
		printNotBack(c)
		return nil
	}
	kept, err := prepared.Replace()
	if err != nil {
		return err
	}
	var recorded *int
	if prepared.Known { // the backup is of this store, so the data folder has its numbers
		recorded = new(0)
	}
	from.continueNumbers(c.DataFolder, recorded)
	cli.WarnIfReadable(filepath.Join(c.DataFolder, config.DatabaseName))
	fmt.Printf("restored in %s; start the relay now\n", c.DataFolder)
	if prepared.Unusable != nil {
		fmt.Println(setAside(kept, prepared.Unusable))
	} else if had && !prepared.Known {
		fmt.Println(undelivered(kept))
	} else if kept != "" {
		fmt.Printf("The mail that was there is in %s. Remove that file when you no longer need it.\n", kept)
	}
	given, err := recovery.Relay{Config: c}.GiveFiles()
	for _, path := range given {
		fmt.Printf("gave %s to the relay's user\n", terminal.Text(path))
	}
	printNotBack(c)
	if !prepared.Known {
		printRecovery(c)
	}
	return err
}

// prepareDatabase checks the backup, which is a database, and copies it into the data folder.
func (s source) prepareDatabase(ctx context.Context, c config.Config) (*bolt.Restoration, error) {
	if !s.isStream() || c.Engine != "bolt" {
		return server.PrepareRestore(ctx, c, s.path)
	}
	scratch, err := recovery.NewScratch(c.DataFolder, 0)
	if err != nil {
		return nil, err
	}
	defer scratch.Close() // the next command removes what is left
	if _, err := io.Copy(io.MultiWriter(untilDone{ctx}, scratch), s.content); err != nil {
		return nil, fmt.Errorf("copying the backup: %w", err)
	}
	return server.PrepareRestore(ctx, c, scratch.Path())
}

// hasOwnMail reports whether a relay that is stopped has something in its database.
func hasOwnMail(c config.Config) bool {
	empty, err := engine.IsEmpty(c)
	return err == nil && !empty
}

// undelivered returns the warning about mail that the relay accepted before the restore. Restoring that file
// would set the restored mail aside, so the advice is to merge the two.
func undelivered(kept string) string {
	return "This relay had mail or policies of its own, which are no longer in use. They are in " + kept +
		": to add them to the restored mail, stop the relay, copy that file into an empty FOLDER as " + config.DatabaseName +
		", and run: holdmail migrate --from FOLDER --to " + terminal.ShellWord(filepath.Dir(kept))
}

// setAside describes an unreadable file that a restore has replaced. It may have newer mail than the backup.
func setAside(kept string, why error) string {
	text, v := "The file that was there is now "+kept+". ", verdictIn(why)
	switch {
	case v == nil:
		return text + "It cannot be opened: " + terminal.Text(why.Error())
	case v.Fault == boltfile.Foreign:
		return text + "It has no mail, since " + terminal.Text(v.Evidence) + "."
	case v.Fault == boltfile.TooLarge:
		return text + "Keep it if mail is missing, because " + terminal.Text(v.Evidence) + ", and may be intact. A 64-bit system opens it, and holdmail salvage copies its mail."
	}
	return text + "Keep it if mail is missing, because holdmail salvage may find some in it; " + terminal.Text(v.Evidence) + "."
}

// printNotBack lists what a backup of the database lacks, and what that means for a relay with the settings c.
func printNotBack(c config.Config) {
	state := func(on bool, yes, no string) string {
		if on {
			return yes
		}
		return no
	}
	printList("This backup contains only the database. These things stay missing, unless this machine has them already:", []string{
		"the settings",
		"the owners. " + access(c),
		"the setup codes of home computers. " + state(c.Webhook.On(), "The settings here have some.", "Without them, webhooks get 404."),
		"the notification URLs",
		"the certificates and the ACME account",
		"the key of the onion address. " + state(c.OnionName != "", "The settings here name "+c.OnionName+".", "If there was one, put it in place before "+forService("holdmail tor --write", "Tor")+" creates a new one."),
	})
	fmt.Println("A whole backup contains them all: see " + forService("holdmail setup --backups", "docs/backup.md") + ".")
}

// access says for whom a relay keeps mail.
func access(c config.Config) string {
	text, _ := owners.ReadFile(c.Mailboxes.File) // the relay reports a list that cannot be read
	if list, _ := owners.Parse(text); c.Mailboxes.Closed() && !list.Keeps(owners.Everyone) {
		return "The relay keeps mail only for the owners on its list."
	}
	return "The relay is open: it keeps mail for everybody."
}

// printRestoration says what a restore brings back, and what it takes away.
func printRestoration(r *bolt.Restoration) {
	fmt.Printf("messages in the backup: %d (%s)\n", r.Held.Messages, spelling.SizeText(r.Held.Bytes))
	if !r.Taken.IsZero() {
		fmt.Printf("time of the backup: %s\n", r.Taken.Local().Format(time.DateTime))
	}
	for _, kind := range r.Counts {
		if kind.Name != bolt.MessagesName {
			fmt.Printf("%s in the backup: %d\n", kind.Name, kind.Records)
		}
	}
	printReturning(r)
}

// printReturning says how the backup differs from the mail that it replaces.
func printReturning(r *bolt.Restoration) {
	if !r.Known {
		fmt.Println("All messages that were removed after the backup come back. This machine has no record of which they are.")
		return
	}
	fmt.Printf("messages that come back, because they were removed after the backup: %d\n", len(r.Returning))
	for _, m := range r.Returning {
		fmt.Printf("  %s  %s  %d bytes\n", m.ID, m.Received.Local().Format(time.DateTime), m.Bytes)
	}
	if r.Newer > 0 {
		fmt.Printf("messages that arrived after the backup, and are not in it: %d\n", r.Newer)
	}
}

// verdictIn returns the verdict on a database that err has, or nil.
func verdictIn(err error) *boltfile.Verdict {
	v, _ := errors.AsType[*boltfile.Verdict](err)
	return v
}
