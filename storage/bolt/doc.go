// Package bolt is a storage engine that keeps mail and deliveries in one bbolt file, on disk or in memory. What it
// has accepted is on the disk, and what it keeps is always within its caps.
//
// The package has the tables. Below internal/, package format says what their bytes are, package file makes their changes
// durable, and package salvage reads a damaged file. None of these imports this one. The tables never touch bbolt: they
// read in file.File.View, and write in a task.
//
// The package knows neither DIDs nor HTTP. Names and bodies are opaque to it. The reasons behind
// the file's schema are in docs/dev/storage.md.
//
// This package is a part of the program holdmail. To choose a relay's store, begin with
// [github.com/holdmail/holdmail/appliance/config].
//
// # Read first
//
// These files follow a message from its deposit to the file:
//
//  1. store.go opens and closes the store.
//  2. mailbox.go has the calls that add, list and remove mail.
//  3. transaction.go turns them into tasks of the file.
//  4. recordlog.go puts a record into the file, if the caps allow it.
//
// # The other files
//
//   - Mail: list.go, body.go, expire.go, notes.go.
//   - Caps and figures: share.go, owners.go, extras.go, figures.go.
//   - Webhooks: hooks.go, registrations.go.
//   - Delivery policies: policies.go, policyroom.go.
//   - Other records: challenges.go, rows.go.
//   - At a start: upgrade.go; logloss.go mends a store whose redo log has lost a record.
//   - Damage: check.go, recount.go, salvage.go, rebuild.go.
//   - Backup and compaction are in file.go, and the way back is in restore.go.
//   - Migration, and a look into a closed file: transfer_out.go, transfer_in.go, closedfile.go.
package bolt
