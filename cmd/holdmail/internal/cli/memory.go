package cli

import (
	"github.com/holdmail/holdmail/appliance/durable"
)

// WarnIfInMemory warns if a reboot loses what a command has written at a path. what names that, such as "the settings".
func WarnIfInMemory(path, what string) {
	if r, _ := durable.RiskAt(path, what, "choose a place on a disk"); r.Memory {
		Warn("%s: %s", r.Text, r.Remedy)
	}
}
