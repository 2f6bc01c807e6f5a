// Package spelling parses sizes, durations, switches and choices as people type them, and checks URLs. Settings, flags
// and the options of hooks all use it, so a value has the same spellings everywhere.
//
// It also finds the name that a misspelt one means, and writes sizes and URLs for messages.
//
// It knows no bounds and no defaults. Its errors give the cause, and do not quote the text.
package spelling

import (
	"errors"
	"strings"
)

// Switch parses on, true, yes and 1 as true, and off, false, no and 0 as false, in any case.
func Switch(text string) (bool, error) {
	switch Word(text) {
	case "on", "true", "yes", "1":
		return true, nil
	case "off", "false", "no", "0":
		return false, nil
	}
	return false, errors.New("want on, true, yes or 1, or else off, false, no or 0")
}

// IsOff reports whether text is a switch that is off.
func IsOff(text string) bool {
	on, err := Switch(text)
	return err == nil && !on
}

// Word returns the name of a choice as programs compare it: in lower case, and without spaces around it.
func Word(text string) string { return strings.ToLower(strings.TrimSpace(text)) }
