// Package walletcmd has the commands contact, delete, deposit, deliver, remove and mailbox show. The packages below it
// have the other commands of a mailbox's owner and of senders.
//
// All of them reach a relay only over the network, and know nothing of its store.
package walletcmd
