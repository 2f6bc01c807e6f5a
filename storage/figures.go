package storage

import "time"

// Figures describe what an engine holds, for people. Like the totals, the others include expired mail
// that the engine has not removed yet. Mail that arrives while the figures are collected may be in some
// of them and not in others.
type Figures struct {
	Totals              // of the mail
	Mailboxes int       // that are not empty
	Oldest    time.Time // arrival of the oldest message; zero if there is none
	Partial   bool      // changes that another program has made are still being counted

	Policies PolicyFigures

	Damaged int // messages, and parts of the store, that were found damaged since the start

	FileBytes int64 // size of the file
	FreeBytes int64 // of the file that new mail can use without making the file grow
	DiskFree  int64 // bytes that the engine's user may still use of the disk; 0 for an engine in memory

	WriteFailures int       // since the start
	LastFailure   time.Time // zero if there was none
}

// PolicyFigures describe the room for delivery policies.
type PolicyFigures struct {
	Records  int   // including those without a document
	Bytes    int64 // that the records count towards PolicyCaps
	MaxBytes int64 // PolicyCaps.Bytes
	Reserve  int64 // the last part of MaxBytes, which is for known and listed owners
	Evicted  int   // records that this process has removed to make room, since its start
}
