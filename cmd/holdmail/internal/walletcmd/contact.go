package walletcmd

import (
	"fmt"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/contacts"
)

// Contacts are the sub-commands of holdmail contact.
type Contacts struct {
	Add    contactAdd    `cmd:"" help:"Give a DID a name, for \"holdmail send\" and \"holdmail read\"."`
	List   contactList   `cmd:"" help:"Print the names and their DIDs."`
	Remove contactRemove `cmd:"" help:"Remove a contact."`
}

// contactsFlag finds the file with the contacts.
type contactsFlag struct {
	Contacts string `placeholder:"FILE" help:"File with the contacts; the default is ~/.config/holdmail/contacts."`
}

func (f contactsFlag) contactsFile() (string, error) { return cli.DefaultFile(f.Contacts, "contacts") }

func (f contactsFlag) readContacts() (contacts.List, error) {
	file, err := f.contactsFile()
	if err != nil {
		return nil, err
	}
	return contacts.Read(file)
}

type contactAdd struct {
	Name    string `arg:"" help:"The name, such as ann."`
	DID     string `arg:"" name:"did" help:"The DID that this person has given you."`
	Private bool   `help:"Allow a relay in your own network or on this machine for this contact."`
	contactsFlag
}

// Run saves the contact, and prints nothing but warnings.
func (a contactAdd) Run() error {
	if contacts.IsDID(a.Name) {
		return fmt.Errorf("%.70q is not a name: the name comes first, as in holdmail contact add NAME DID", a.Name)
	}
	id, err := cli.ParseDID(a.DID)
	if err != nil {
		return err
	}
	c, err := contacts.New(a.Name, id, a.Private)
	if err != nil {
		return err
	}
	file, err := a.contactsFile()
	if err != nil {
		return err
	}
	before, _ := contacts.Read(file) // Add reports the error
	if err := contacts.Add(file, c); err != nil {
		return err
	}
	if old, _ := before.Named(c.Name); old.Private && !c.Private {
		cli.Warn("%s has lost the mark private: to keep it, add the contact again with --private", c.Name)
	}
	return nil
}

// endpointsIn returns the URLs that a DID itself contains for its mail.
func endpointsIn(id did.ID) (urls []string) {
	for _, service := range did.PeerServices(id) {
		for _, endpoint := range service.Endpoints {
			if cli.IsHTTP(endpoint) {
				urls = append(urls, endpoint)
			}
		}
	}
	return urls
}

type contactList struct{ contactsFlag }

// Run prints a line for each contact.
func (l contactList) Run() error {
	list, err := l.readContacts()
	for _, c := range list {
		if _, err := fmt.Println(c); err != nil {
			return err
		}
	}
	return err
}

type contactRemove struct {
	Name string `arg:"" help:"Name of the contact."`
	contactsFlag
}

func (r contactRemove) Run() error {
	file, err := r.contactsFile()
	if err != nil {
		return err
	}
	return contacts.Remove(file, r.Name)
}
