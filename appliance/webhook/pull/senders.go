package pull

import "github.com/holdmail/holdmail/appliance/internal/signature"

// Senders returns two lists for a help text, in the form "a, b or c". all has the values of Hook.Verify. withTypes has
// the senders that allow Hook.On, each with the field or header that has the type of an event.
func Senders() (all, withTypes string) { return signature.Names(), signature.NamesWithTypes() }
