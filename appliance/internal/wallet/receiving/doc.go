// Package receiving saves the mail of an identity, acknowledges it, looks up its senders, and marks what its owner has seen.
// It also chooses and orders the messages of a conversation, and tells of the new addresses that messages announce. [Reading]
// does all that for a command, and [Mailbox] has the steps for a page.
//
// It prints nothing, and sends no message. The front gets each warning through the Notify of its flags.
//
// # From a relay to the folder
//
// A collector, an adviser and a gatherer each use an account. Only the collector calls the other two, and neither calls
// it. None of them knows what is shown.
//
//	account.go       account: the identity, its flags, folder and connections, and the guard against --replace
//	fetch.go         collector: one fetch from all relays
//	sorter.go        collector: which mail stays at a relay
//	cursors.go       collector: where the next fetch begins
//	visit.go         collector: the passes of one fetch, which leave parts at the relay
//	release.go       collector: which of these parts it removes there, or downloads again
//	reserve.go       collector: the mail of strangers that waits there for room on the disk
//	blocked.go       collector: the mail of blocked senders, which is not saved
//	follow.go        collector: the fetches of --follow, and their pauses
//	peek.go          collector: the fetches of a visible page, which leave all mail at the relays
//	notices.go       adviser: mail that a policy sends elsewhere, or that waits for an old address
//	losses.go        adviser: mail that has expired or was refused
//	origins.go       adviser: whether lost mail may have come from the policy at another relay
//	archive.go       adviser: mail that an archive lacks
//	watch.go         adviser: repeats its questions during --follow, and gives each notice once
//	parts.go         gatherer: brings loose parts to their messages, and bounds the rest
//
// # From the folder to the owner
//
//	reading.go       Reading: which messages a read shows
//	display.go       prints them, in passes
//	after.go         the passes of --after, which number before they print
//	retry.go         tries unopened messages again, and makes the passes of --follow
//	unsaved.go       saves the files that an earlier read has not saved
//	conversation.go  the passes of read NAME
//	sides.go         the partner of a conversation, and the owner's copies
//	turns.go         the order of a conversation, for read NAME and for a page
//	contents.go      what delete NAME chooses from
//	mailbox.go       Mailbox: the same steps for a page
//	marker.go        records what follows from a message that the owner has seen
//	lookups.go       looks up senders in the background
//	rotation.go      checks the announcements of new addresses
package receiving
