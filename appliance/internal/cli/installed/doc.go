// Package installed finds the relay of this machine: its settings file, its service, and where it listens. It is the
// only code that changes its settings, drop-ins or service, and it undoes a change with which the relay does not start.
//
// [Find] lists the relays that a command may mean, and the methods of [Candidates] choose among them.
// testdata/which-relay.txt shows the answer of each method in each situation.
//
// It does not know what a setting is for, apart from the settings that say where the relay and its mail are.
//
// Other systems than Linux have no installation. They get only what a client needs to call a relay that the environment names.
package installed
