// Package homecmd has the commands of a home computer: pair, hook and pull, and its parts of doctor and setup.
//
// They reach the relay only over the network, and know nothing of its settings.
package homecmd
