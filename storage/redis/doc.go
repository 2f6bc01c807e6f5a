// Package redis keeps mail, challenges, webhook deliveries and delivery policies in Redis or Valkey.
//
// Mail and challenges have the keys of the reference service, so both can use one server. Everything that
// needs a decision, such as a cap, happens in one script, because other processes may write at
// the same time. A server that cannot be reached makes calls fail with storage.ErrUnavailable, within
// seconds, until it is back. The keys and the reasons for them are in docs/dev/redis.md.
//
// This package is a part of the program holdmail. To choose a relay's store, begin with
// [github.com/holdmail/holdmail/appliance/config].
//
// # Read first
//
// These files follow a message from its deposit to the server:
//
//  1. store.go opens and closes the store.
//  2. mailbox.go has the calls that add and remove mail.
//  3. batch.go lets concurrent calls share one run of a script.
//  4. script.go puts each script together from the Lua files in the folder script.
//  5. script/deposit.lua stores a message, if the caps allow it.
//  6. replicas.go waits until the replicas have it.
//
// # The other files
//
//   - Connecting: address.go for the URL, connection.go, server.go for the server's configuration, risks.go for what
//     it can lose, warnings.go.
//   - Calls: scan.go for those that go through all keys, late.go for a write that gets no answer.
//   - Mail: body.go for its JSON, notes.go, figures.go.
//   - Time and expiry: clock.go.
//   - Changes by the reference service: reconcile.go before a refusal, survey.go for the totals.
//   - Other records: hooks.go, policies.go, challenges.go, rows.go.
//   - What several relays share: peers.go.
//   - Failover: sentinel.go asks one Sentinel, sentinels.go knows which to ask, master.go combines their answers.
//   - URLs that older versions read differently: database.go.
//   - Migration: transfer.go.
//   - Reading a store without opening it: peek.go.
package redis
