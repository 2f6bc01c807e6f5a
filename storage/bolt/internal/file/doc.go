// Package file is the open file of a store. It makes changes durable, and shows readers only what is durable. It goes on
// after a failed write, and copies and compacts the file while that is in use.
//
// The package knows no mail, except in what it tells the operator. It owns the secret, the clock and the checksum in the head,
// and the redo log. All else belongs to the [Tables], which change the file only through a [Task].
//
// # Read first
//
//  1. tables.go is the contract with the tables.
//  2. file.go has the open file, and open.go the steps of a start.
//  3. writer.go collects the tasks of all callers into batches.
//  4. commit.go writes a batch, and logwriter.go a small one. Here a change becomes durable.
//
// # The other files
//
//   - Before a start: create.go, lock.go, inspect.go, refusal.go; logfile.go reads what a crash has left in the redo log.
//   - While the file is open: view.go, linger.go, probe.go, freelist.go, refit.go, close.go.
//   - After a failure: repair.go, damage.go.
//   - Copies: backup.go, streamed.go, restore.go; compact.go and replace.go put one in the place of the open file.
//   - read.go opens a file without changing it.
package file
