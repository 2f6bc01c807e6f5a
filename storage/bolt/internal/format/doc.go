// Package format says what is in the file of a store: its buckets and keys, the encoding and the checksum of each value,
// and its versions. A decoder accepts what any earlier version has written. For anything else it returns an error that
// wraps storage.ErrDamaged.
//
// The package opens no file and begins no transaction. It knows neither caps nor when something expires.
//
// Read schema.go first. kinds.go lists the buckets for all tools that copy or check them.
package format
