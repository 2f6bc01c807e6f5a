package guide

import (
	"context"
	"strings"
)

var showPhrase = command{args: []string{"identity", "show", "--phrase"}, asUser: true}

// secrets shows the recovery phrase beside the recovery key of the backups, if one of them is new. It waits, because the
// rest of the dialogue would push them off the screen.
func (d *dialogue) secrets(ctx context.Context, s state) error {
	var toSave []string
	newKey := d.lackedKey && s.nightly.Keys != nil // the key stays even if the first backup fails
	if newKey {
		toSave = append(toSave, "the recovery key")
	}
	if s.identity.hasPhrase && (newKey || d.newPhrase) {
		if err := d.showPhrase(ctx); err != nil {
			return err
		}
		if d.onTerminal {
			toSave = append(toSave, "the recovery phrase")
		}
	}
	if len(toSave) == 0 {
		return nil
	}
	_, err := d.ask(ctx, "Save "+strings.Join(toSave, " and ")+" above, and then press Enter.", func(string) error { return nil })
	return err
}

// showPhrase shows the recovery phrase, but keeps it out of a file or a pipe.
func (d *dialogue) showPhrase(ctx context.Context) error {
	d.say("\nThe recovery phrase brings back your identity.")
	if !d.onTerminal {
		d.say("To see it, run this on a terminal: %s", d.machine.Line(showPhrase))
		return nil
	}
	err := d.call(ctx, showPhrase)
	d.shownPhrase = err == nil
	return err
}
