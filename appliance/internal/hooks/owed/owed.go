// Package owed lets package doctor ask the log of deliveries which failures are still owed to a program.
//
// The request travels in a context, so that it is no part of the public API. Package history has the rule.
package owed

// Key is the context key of that request to a List of package history. Its value is a func() ([]pull.Hook, error) that
// returns the present hooks.
type Key struct{}
