//go:build unix

package target

const exampleCommand = "/home/ann/bin/on-event"
