package services

import "github.com/holdmail/holdmail/appliance/policy"

// Describe is t.Describe().
func Describe(t policy.Target) string { return t.Describe() }
