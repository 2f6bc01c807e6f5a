package localserver

import "github.com/holdmail/holdmail/appliance/internal/network/localpage"

// Page is a page for its owner's browser on this machine. It is as closed as the status page, and has its look.
type Page = localpage.Page

// NewPage returns the page for a document with one style element and one script element. command is what the owner runs
// for a new link.
func NewPage(document, command string) *Page { return localpage.New(document, command) }
