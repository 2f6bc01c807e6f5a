package identitycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// importLine matches the line that printPhrase tells owners to keep, also after an editor has changed its dashes and quotes.
var importLine = lazy.Regexp(`(?i)holdmail\s+identity\s+import\s+\p{Pd}+relay` + keptURL + `(?:['"’”]?[\s\\#]+\p{Pd}+fallback` + keptURL + `)?`)

const keptURL = `[\s=]+['"‘“]?([^\s'"’”,;\x60]+)`

// cutImportLine returns a text without the line that printPhrase tells owners to keep. It also returns the relay in that
// line, or "", and its fallback, or nil.
func cutImportLine(text string) (rest, relay string, fallback *string) {
	if found := importLine().FindStringSubmatch(text); found != nil {
		relay = strings.TrimSuffix(found[1], ".")
		if found[2] != "" {
			fallback = new(strings.TrimSuffix(found[2], "."))
		}
	}
	return importLine().ReplaceAllString(text, ""), relay, fallback
}

// recoverAddress returns the address that a phrase was made for. It calls a relay only if no spelling of the typed URLs
// fits, because the relay may have a base path or another name. fallback may be nil.
func recoverAddress(ctx context.Context, relay string, fallback *string, phrase []byte) (*identity.Identity, error) {
	relays, err := parseRelays(relay, fallback)
	if err != nil {
		return nil, err
	}
	var endpoints [][]string // the possible ones of each relay
	for _, at := range relays {
		endpoints = append(endpoints, spellings(at.Endpoint))
	}
	recovered, err := identity.RecoverAt(phrase, combinations(endpoints)...)
	var asked []string
	for i, at := range relays {
		if !errors.Is(err, identity.ErrOtherRelay) {
			break
		}
		survey := transport.NewNetwork("").Survey(ctx, at.Endpoint)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		asked = append(asked, at.String())
		if survey.Err != nil {
			asked[i] += " (which does not answer)"
		} else if survey.Hidden {
			asked[i] += " (which does not tell its onion address there; holdmail status prints it on its machine)"
		}
		endpoints[i] = append(endpoints[i], survey.Endpoint, cmp.Or(survey.Name, survey.Endpoint))
		recovered, err = identity.RecoverAt(phrase, combinations(endpoints)...)
	}
	if err == nil {
		if other := otherAddress(recovered); other != nil {
			cli.Warn("by chance, this phrase fits two addresses; if this DID is not yours, import the other one: %s", importCommand(other))
		}
	}
	if !errors.Is(err, identity.ErrOtherRelay) {
		return recovered, err
	}
	return nil, fmt.Errorf("%s: %w: give the URL that the address was created with, including its port and path, and its --fallback if it had one, "+
		"or the DID instead of --relay; if all that is right, check the order of the words", strings.Join(asked, " with the fallback "), err)
}

// newAddress returns a new address for which otherAddress finds nothing.
func newAddress(endpoints []string) (*identity.Identity, error) {
	for {
		if created, err := identity.NewAddressAt(endpoints); err != nil || otherAddress(created) == nil {
			return created, err
		}
	}
}

// otherAddress returns the address that the phrase of owner gives with another spelling of its relays, also without their
// paths, or nil. Each spelling fits one phrase in 65,536.
func otherAddress(owner *identity.Identity) *identity.Identity {
	own := wallet.EndpointsIn(owner.DID())
	var endpoints [][]string
	for _, endpoint := range own {
		at, _ := transport.ParseRelay(endpoint) // the address was made from a parsed one
		root := at
		root.Path = ""
		endpoints = append(endpoints, append(spellings(at), spellings(root)...))
	}
	guesses := slices.DeleteFunc(combinations(endpoints), func(guess []string) bool { return slices.Equal(guess, own) })
	other, _ := identity.RecoverAt([]byte(owner.Phrase()), guesses...)
	return other
}

// combinations returns each list that has one element of each of the choices, and the list of their first elements first.
func combinations(choices [][]string) (all [][]string) {
	if len(choices) == 0 {
		return [][]string{nil}
	}
	for _, first := range choices[0] {
		for _, rest := range combinations(choices[1:]) {
			all = append(all, append([]string{first}, rest...))
		}
	}
	return all
}

// spellings returns the endpoints that somebody may mean by the address of a relay, and that address first.
func spellings(at safehttp.Endpoint) (all []string) {
	hosts := []string{at.Host}
	if at.Host == "localhost" || at.Host == "127.0.0.1" {
		hosts = []string{"localhost", "127.0.0.1"}
	}
	all = []string{at.String()}
	root := strings.TrimSuffix(at.Path, "/didcomm")
	for _, at.Host = range hosts {
		for _, scheme := range []string{"https://", "http://"} {
			all = append(all, scheme+at.Authority()+root+"/didcomm", scheme+at.Authority()+root)
		}
	}
	return all
}

// adviseCopy tells the owner of a new identity how to keep it. path is the value of --file.
func adviseCopy(created *identity.Identity, path string) {
	how := "write down the words that this command prints: holdmail identity show --phrase"
	if created.Phrase() == "" {
		file, _ := wallet.IdentityFile(path) // the identity has just been saved there
		how = "copy " + displayname.Text(file) + " to a safe place"
	} else if path != "" {
		how += " --file " + displayname.Text(terminal.ShellWord(path))
	}
	fmt.Fprintln(os.Stderr, "This identity has no other copy, not even in the relay's backups. To back it up,", how)
}

// printPhrase prints the recovery phrase of the identity from the file at path, and tells a person what else recovery needs.
func printPhrase(owner *identity.Identity, path string) error {
	phrase := owner.Phrase()
	if phrase == "" {
		file, _ := wallet.IdentityFile(path) // the identity has just been read from there
		return fmt.Errorf("this identity has no recovery phrase: copy %s to a safe place, and \"holdmail identity import FILE\" recovers the identity from that copy", file)
	}
	if _, err := fmt.Println(phrase); err != nil || !cli.IsTerminal(os.Stderr) {
		return err
	}
	fmt.Fprintf(os.Stderr, "Whoever has these words can read your mail and write in your name. Keep them away from this computer, with this line:\n"+
		"    %s\n", importCommand(owner))
	return nil
}

// importCommand returns the command that recovers an address from its phrase.
func importCommand(owner *identity.Identity) string {
	relays := wallet.EndpointsIn(owner.DID())
	for i, relay := range relays {
		relays[i] = terminal.ShellWord(relay)
	}
	return "holdmail identity import --relay " + strings.Join(relays, " --fallback ")
}
