// Package linkcheck finds out whether the short links in a list of owners lead to their forms.
//
// It reports only hints, and changes nothing. Package owners decides what a line of the list means.
package linkcheck

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/durable"
)

const maxHints = 50

var (
	// meantAsName also matches the spellings that the relay takes for a plain comment.
	meantAsName  = lazy.Regexp(`(?i)(?:^|[\s\pZ])#+[\s\pZ]*/to/([^\s\pZ]*)`)
	urlAfterName = lazy.Regexp(`(?i)#[\s\pZ]*/to/[^#]*https?://`)
)

// Names is what the settings make of the names in a list of owners.
type Names struct {
	Links []Link           // that have a form, in the order of the list
	Hints []doctor.Finding // quote no URL of the list, because it may be a secret

	config config.Config
	how    status.Installation
	list   owners.List
	linked map[string]bool // the names in Links
	saved  time.Time       // when the list was last changed
}

// Link is an owner's short link, in the spellings that server.ShortLinks returns.
type Link struct {
	URLs  []string
	owner did.ID
}

// Overridden returns the settings with the values that a running relay has from its flags or its environment, as far as
// short links depend on them.
func Overridden(loaded config.Loaded, running control.Settings) config.Config {
	relevant := []string{"PUBLIC_URL", "BASE_PATH", "ONION_NAME", "ACME_DOMAIN", "ACME_ACCEPT_TERMS", "MAILBOXES", "FORM"}
	var outside []string
	for _, s := range running.Values {
		if (s.From == config.FromFlag || s.From == config.FromEnvironment) && slices.Contains(relevant, strings.TrimPrefix(s.Name, "HOLDMAIL_")) {
			outside = append(outside, s.Name+"="+s.Value)
		}
	}
	c, _, err := config.Load(config.NewFlags(), slices.Concat(loaded.Environ, outside))
	if err != nil || outside == nil {
		return loaded.Config
	}
	return c
}

// Read checks the file with the list of owners. It finds nothing if there is no valid file that this user can read.
func Read(c config.Config, how status.Installation) Names {
	file, errStat := os.Stat(c.Mailboxes.File)
	text, errRead := owners.ReadFile(c.Mailboxes.File)
	list, errParse := owners.Parse(text)
	if errStat != nil || errRead != nil || errParse != nil {
		return Names{}
	}
	n := Names{config: c, how: how, list: list, linked: map[string]bool{}, saved: file.ModTime()}
	for i, line := range strings.Split(string(text), "\n") {
		n.checkLine(i+1, line)
	}
	if more := len(n.Hints) - maxHints; more > 0 {
		n.Hints = append(n.Hints[:maxHints], hint("correct the first ones, and check again", "%s: further mistakes in short links: %d", c.Mailboxes.File, more))
	}
	return n
}

func (n *Names) checkLine(number int, line string) {
	report := func(text, advice string) {
		n.Hints = append(n.Hints, hint(advice, "%s: line %d: %s", n.config.Mailboxes.File, number, text))
	}
	var owner did.ID
	entry, comment := durable.CutComment(line)
	if entry != "" && entry != owners.Everyone {
		owner = did.ID(strings.Fields(entry)[0])
	}
	if owner != "" && urlAfterName().MatchString(comment) {
		report("the URL after the name is a part of the comment, so the relay does not call it", "put it between the DID and the name")
	}
	isCommentedOut := owner == "" && strings.Contains(comment, "did:")
	if n.config.NoForm || isCommentedOut {
		return
	}
	for _, found := range meantAsName().FindAllStringSubmatch(comment, -1) {
		if text, advice := n.checkName(owner, found[1]); text != "" {
			report(text, advice)
		}
	}
}

// checkName adds the link of a name, or returns what is wrong with it. owner is "" on a line without a DID.
func (n *Names) checkName(owner did.ID, typed string) (text, advice string) {
	name, err := owners.ParseName(typed)
	named, isTaken := n.list.Named(name)
	allow := n.how.Command("mailbox allow DID --name " + name)
	switch {
	case owner == "" && (isTaken || err != nil): // a remark
		return "", ""
	case err != nil:
		start := typed[:strings.IndexAny(typed+"/", ":/")] // a URL may follow without a space
		return fmt.Sprintf("the short link %+.50q leads nowhere", "/to/"+start), err.Error()
	case isTaken && named == "":
		return "the short link /to/" + name + " leads nowhere, because several owners have that name", "give it to one of them: " + allow
	case isTaken && named.Canonical() != owner.Canonical():
		return "/to/" + name + " is only a comment there, and another owner has that name", "remove the comment, or move the name: " + allow
	case !isTaken:
		return "/to/" + name + " is only a comment there, and no short link", "begin the comment after the DID with #/to/" + name + ", without a space after the #"
	}
	urls, err := server.ShortLinks(n.config, named, name)
	if err != nil {
		return fmt.Sprintf("the short link /to/%s leads nowhere, because %s", name, terminal.Line(err.Error())),
			fmt.Sprintf(`correct the relay's address, or move the name to a DID that has this address, such as the owner's new identity `+
				`("holdmail identity new --relay %s --replace"): %s`, terminal.ShellWord(cmp.Or(n.config.Endpoint(), "URL")), allow)
	}
	if !n.linked[name] {
		n.linked[name] = true
		n.Links = append(n.Links, Link{urls, named})
	}
	return "", ""
}

func hint(advice, format string, values ...any) doctor.Finding {
	return doctor.Finding{Text: fmt.Sprintf(format, values...), Hint: advice}
}
