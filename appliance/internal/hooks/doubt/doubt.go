// Package doubt has the reasons for which pull sets a delivery aside until its owner decides. Only a replay by id runs such a
// delivery. The log stores the reason at the start of the target's error, where doctor looks for it.
package doubt

const (
	// Target means that any of the hook's new targets may be the program that has had the event.
	Target = "several targets have changed, and one has had this event"
	// Push means that a run could undo a later push, and that the other refs of this push may still need it.
	Push = "a later push to some of its refs has succeeded"
)
