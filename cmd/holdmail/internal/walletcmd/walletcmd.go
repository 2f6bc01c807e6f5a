// Package walletcmd has the commands of a mailbox's owner and of senders: identity, send, read, contact, deposit,
// deliver, fetch, remove, mailbox show and policy.
//
// They reach a relay only over the network, and know nothing of its store.
package walletcmd
