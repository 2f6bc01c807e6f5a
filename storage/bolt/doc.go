// Package bolt is a storage engine that keeps mail and deliveries in one bbolt file, on disk or in memory. What it
// has accepted is on the disk, and what it keeps is always within its caps.
//
// The package knows neither DIDs nor HTTP. Names and bodies are opaque to it. The reasons behind
// the file's schema are in docs/dev/storage.md.
//
// This package is a part of the program holdmail. To choose a relay's store, begin with
// [github.com/holdmail/holdmail/appliance/config].
//
// # Read first
//
// These files follow a message from its deposit to the disk:
//
//  1. store.go opens and closes the store.
//  2. mailbox.go has the calls that add, list and remove mail.
//  3. writer.go collects the writes of all callers into batches.
//  4. commit.go writes a batch, and logwriter.go a small one. Here a message becomes durable.
//  5. recordlog.go puts a record into the file, if the caps allow it.
//  6. schema.go lists all that is in the file.
//
// # The other files
//
//   - Opening a file: open.go, inspect.go, upgrade.go, freelist.go, refit.go.
//   - Transactions: transaction.go, linger.go; after a failed one, probe.go and repair.go.
//   - The format: head.go, record.go, body.go, logfile.go.
//   - Mail: list.go, expire.go, notes.go.
//   - Caps and figures: share.go, owners.go, extras.go, figures.go.
//   - Webhooks: hooks.go, registrations.go, computers.go.
//   - Delivery policies: policies.go, policyroom.go.
//   - Other records: challenges.go, rows.go.
//   - Damage: check.go, recount.go, damage.go, salvage.go, salvagestate.go, salvageindex.go, salvagelog.go,
//     salvageredo.go; logloss.go mends a store whose redo log has lost a record.
//   - Backup and restore: backup.go, restore.go.
//   - Compaction: compact.go, replace.go; streamed.go copies a large store on a 32-bit system.
//   - Migration, and a look into a closed file: transfer_out.go, transfer_in.go, closedfile.go.
package bolt
