// Package control lets the operator of a relay talk to it while it runs: HTTP with JSON over a Unix
// socket. The relay's user and root can open the socket, and the members of a group if the operator
// wants that. It is never on the network.
//
// The package has both ends of the socket. It does not know how the relay collects its answers, nor
// where the socket is.
package control

const (
	statusPath   = "/status"   // returns a status.Snapshot
	settingsPath = "/settings" // returns the Settings
	linkPath     = "/link"     // makes a Link
	checkPath    = "/check"    // reads all mail, and returns the Findings
	backupPath   = "/backup"   // returns a copy of the mail; with POST, records that a backup is complete
	didsPath     = "/dids"     // lists the DIDs of OpenPayload; with DELETE, removes one
	tokenPath    = "/token"    // makes a token for live receive
	personasPath = "/personas" // lists the personas of OpenPayload; with PUT, enters one; with DELETE, removes one
)

// Link leads to the status page.
type Link struct {
	URL    string `json:"url"`    // works once
	Listen string `json:"listen"` // address and port of the page, or the path of its Unix socket
}

// Settings are those with which a relay has started.
type Settings struct {
	File   string    `json:"file,omitempty"` // path of the settings file that it has read itself
	Values []Setting `json:"values"`
}

// Setting is a value without secrets, and where it comes from.
type Setting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
	From  string `json:"from"`
}
