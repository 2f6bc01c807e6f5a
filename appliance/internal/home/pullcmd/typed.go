package pullcmd

import "github.com/holdmail/holdmail/appliance/internal/home"

// AfterApply lets --to take what it takes in hook new.
func (c *Pull) AfterApply() error { return home.CompleteTo(c.Settings, &c.To) }

// AfterApply lets --to take what it takes in pull.
func (d *Check) AfterApply() error { return home.CompleteTo(d.Settings, &d.To) }
