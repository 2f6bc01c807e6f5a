package config

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/spelling"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// parser reads the text of a setting. The functions that return one take the field of Config
// that the value goes to.
type parser struct {
	want string                 // says which texts are valid, as the end of "want ..."
	set  func(text string) bool // sets the field, and reports whether text is valid
	// check may be nil. For a text that set refuses, it returns the cause if it knows one. For a text that set
	// accepts, it returns an error if the text is probably a typo.
	check func(text string) error
}

// oneOf accepts one of the words, which are in lower case.
func oneOf(field *string, words ...string) parser {
	last := len(words) - 1
	return parser{want: strings.Join(words[:last], ", ") + " or " + words[last], set: func(text string) bool {
		*field = spelling.Word(text)
		if spelling.IsOff(text) {
			*field = "off"
		}
		return slices.Contains(words, *field)
	}}
}

// onOff accepts a switch.
func onOff(field *bool) parser {
	return parser{want: "on or off", set: func(text string) bool {
		on, err := spelling.Switch(text)
		*field = on
		return err == nil
	}}
}

// offOn accepts a switch that sets its field when it is off.
func offOn(field *bool) parser {
	return parser{want: "on or off", set: func(text string) bool {
		on, err := spelling.Switch(text)
		*field = !on && err == nil
		return err == nil
	}}
}

// yes accepts a switch that gives a consent.
func yes(field *bool) parser {
	return parser{want: "yes or no", set: onOff(field).set}
}

// level accepts the name of a log level.
func level(field *slog.Level) parser {
	levels := map[string]slog.Level{
		"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "warning": slog.LevelWarn, "error": slog.LevelError,
	}
	return parser{want: "debug, info, warn or error", set: func(text string) (ok bool) {
		*field, ok = levels[spelling.Word(text)]
		return ok
	}}
}

// maxComputers limits the memory and the disk space that the home computers take together, since each has limits of
// its own.
const maxComputers = 16

// setupCodes accepts the setup codes of home computers.
func setupCodes(field *[]seal.Setup) parser {
	return parser{want: "a setup code as holdmail pair prints it or Conch shows it, or several with spaces or commas between them", set: func(text string) bool {
		setups, err := parseSetups(text)
		*field = setups
		return err == nil
	}, check: func(text string) error {
		_, err := parseSetups(text)
		return err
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
