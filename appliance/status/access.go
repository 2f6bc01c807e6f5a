package status

import "fmt"

// Access says for whom a relay keeps mail.
type Access struct {
	Open   bool `json:"open"`   // for everyone: there is no list of owners, or the list has *
	Owners int  `json:"owners"` // on the list
}

// Nobody reports whether the relay refuses all mail, because its list of owners is empty.
func (a Access) Nobody() bool { return !a.Open && a.Owners == 0 }

// Summary returns a line that begins with "open" or "closed".
func (a Access) Summary() string {
	owners := fmt.Sprintf("%d owners", a.Owners)
	if a.Owners == 1 {
		owners = "1 owner"
	}
	switch {
	case a.Nobody():
		return "closed: the list has 0 owners, so it keeps mail for nobody"
	case !a.Open:
		return "closed: it keeps mail for " + owners
	case a.Owners > 0:
		return "open: it keeps mail for everyone, because the list has * besides " + owners
	}
	return "open: it keeps mail for everyone"
}
