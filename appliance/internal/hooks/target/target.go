// Package target says where the requests of a hook go on the home computer: to a URL, or to a
// program that is run for each.
//
// It builds a request's URL from the owner's target and the sender's path and query, so that a sender cannot override what
// the owner has set. It makes no requests itself.
package target

import (
	"errors"
	"path/filepath"
	"strings"
)

// commandPrefix starts a target that is a program to run.
const commandPrefix = "exec:"

// Check returns an error unless text is a target: an http or https URL, or exec: and the path of a
// program.
func Check(text string) error {
	if path, isCommand := Command(text); isCommand {
		return CheckCommand(path)
	}
	_, err := ParseURL(text)
	return err
}

// Command returns the path of the program if a target is one to run.
func Command(text string) (path string, isCommand bool) {
	return strings.CutPrefix(text, commandPrefix)
}

// OfCommand returns the target that runs the program at path.
func OfCommand(path string) string { return commandPrefix + path }

// CheckCommand returns an error unless path is the whole path of a program.
func CheckCommand(path string) error {
	if !filepath.IsAbs(path) {
		return errors.New("want the full path of a program, such as " + exampleCommand)
	}
	return nil
}
