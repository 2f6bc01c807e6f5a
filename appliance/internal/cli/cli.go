// Package cli has what the commands of holdmail share: exit codes, the flags that name a relay, progress, the log, the
// selftest, and files of the user and of the machine.
//
// It does not know which other commands there are.
//
// The room cli may import: config, monitor, client, network, status, outgoing, policy, storage, did, base.
package cli
