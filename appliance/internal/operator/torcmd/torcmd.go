// Package torcmd has holdmail tor, which makes the relay on this machine reachable as an onion service.
//
// A Site compares what is in force at Tor with the relay's settings, and connects the two. doctor, restore and the
// take-over use it too. The package does not know the syntax of a torrc, which is in package localtor.
package torcmd
