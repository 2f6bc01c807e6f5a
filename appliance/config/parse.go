package config

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// parser reads the text of a setting. The functions that return one take the field of Config
// that the value goes to.
type parser struct {
	want string                 // says which texts are valid, as the end of "want ..."
	set  func(text string) bool // sets the field, and reports whether text is valid
}

// oneOf accepts one of the words.
func oneOf(field *string, words ...string) parser {
	last := len(words) - 1
	return parser{strings.Join(words[:last], ", ") + " or " + words[last], func(text string) bool {
		*field = text
		return slices.Contains(words, text)
	}}
}

// onOff accepts on for true and off for false.
func onOff(field *bool) parser {
	return parser{"on or off", func(text string) bool {
		*field = text == "on"
		return text == "on" || text == "off"
	}}
}

// yes accepts only yes, for a consent that must be explicit.
func yes(field *bool) parser {
	return parser{"yes, or nothing", func(text string) bool {
		*field = text == "yes"
		return text == "yes"
	}}
}

// level accepts the name of a log level.
func level(field *slog.Level) parser {
	levels := map[string]slog.Level{
		"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError,
	}
	return parser{"debug, info, warn or error", func(text string) (ok bool) {
		*field, ok = levels[text]
		return ok
	}}
}

// maxComputers limits the memory and the disk space that the home computers take together, since each has limits of
// its own.
const maxComputers = 16

// setupCodes accepts the setup codes of home computers.
func setupCodes(field *[]seal.Setup) parser {
	return parser{"a setup code as holdmail pair prints it or Conch shows it, or several with spaces or commas between them", func(text string) bool {
		setups, err := parseSetups(text)
		*field = setups
		return err == nil
	}}
}

// parseSetups returns an error that says which code is wrong.
func parseSetups(text string) ([]seal.Setup, error) {
	setups, err := seal.ParseSetups(text)
	switch {
	case err != nil:
		return nil, err
	case len(setups) == 0:
		return nil, errors.New("it is empty")
	case len(setups) > maxComputers:
		return nil, fmt.Errorf("a relay can have %d home computers, not %d", maxComputers, len(setups))
	}
	return setups, nil
}
