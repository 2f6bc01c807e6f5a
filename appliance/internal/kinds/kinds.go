// Package kinds lists the kinds of problem that a relay and a home computer can have, and what is true of each kind.
//
// It has no check and no text. The names of the kinds are stored and shown, so they never change.
package kinds

// Kind is the kind of a problem. Together with a subject, such as a URL, it identifies the problem.
type Kind string

// The machine and the settings of a relay.
const (
	Clock          Kind = "clock-unsynchronised"
	InMemory       Kind = "mail-in-memory"
	LostAtReboot   Kind = "lost-at-reboot"
	NoOwners       Kind = "no-owners"
	NewVersion     Kind = "version-not-running"
	LeftBehind     Kind = "mail-left-behind"
	InternalErrors Kind = "internal-errors"
	CannotStart    Kind = "cannot-start"
	NotRunning     Kind = "not-running"
)

// The store.
const (
	StoreFails      Kind = "store-fails"
	StoreLost       Kind = "store-lost"
	DiskFull        Kind = "disk-full"
	StoreFull       Kind = "store-full"
	BytesNearlyFull Kind = "bytes-nearly-full"
	CountNearlyFull Kind = "count-nearly-full"
	Damaged         Kind = "mail-damaged"
	PoliciesDamaged Kind = "policies-damaged"
	WritesFailed    Kind = "writes-failed"
	RedisWarning    Kind = "redis-warning"
)

// Mail and webhooks.
const (
	LossesUncounted   Kind = "losses-uncounted"
	MailExpiring      Kind = "mail-expiring"
	MailExpired       Kind = "mail-expired"
	MailboxFull       Kind = "mailbox-full"
	MailRefused       Kind = "mail-refused"
	WebhooksUncounted Kind = "webhooks-uncounted"
	QueueNearlyFull   Kind = "queue-nearly-full"
	WebhooksWaiting   Kind = "webhooks-waiting"
	WebhooksExpiring  Kind = "webhooks-expiring"
	WebhooksExpired   Kind = "webhooks-expired"
	WebhooksRefused   Kind = "webhooks-refused"
	CopiesWaiting     Kind = "copies-waiting"
	CopiesFailed      Kind = "copies-failed"
	DeadLetters       Kind = "dead-letters"
)

// The ways to a relay.
const (
	NoAddress          Kind = "no-address"
	InternetRefused    Kind = "internet-refused"
	AddressUnreachable Kind = "address-unreachable"
	CertificateMissing Kind = "certificate-missing"
	CertificateExpired Kind = "certificate-expired"
	CertificateEarly   Kind = "certificate-not-yet-valid"
	CertificateOverdue Kind = "certificate-overdue"
	RenewalFails       Kind = "renewal-fails"
)

// What a relay calls.
const (
	Tor               Kind = "tor-unreachable"
	ShowsIP           Kind = "shows-ip-address"
	Gatekeeper        Kind = "gatekeeper-unreachable"
	Node              Kind = "node-unreachable"
	NotificationsFail Kind = "notifications-fail"
	CallNeedsTor      Kind = "call-needs-tor"
	TorCallFails      Kind = "call-fails-through-tor"
	CallFails         Kind = "call-fails"
)

// Backups.
const (
	OnionUnsaved   Kind = "onion-key-unsaved"
	BackupTimerOff Kind = "backup-timer-off"
	BackupFailed   Kind = "backup-failed"
	NightlyNever   Kind = "nightly-backups-never-made"
	NightlyStopped Kind = "nightly-backups-stopped"
	DailyStopped   Kind = "daily-backups-stopped"
	BackupInFuture Kind = "backup-in-future"
	BackupOld      Kind = "backup-old"
)

// A home computer.
const (
	HomeSetup         Kind = "home-setup"
	NoHooks           Kind = "no-hooks"
	HookSecret        Kind = "hook-secret"
	RelayNearlyFull   Kind = "relay-nearly-full"
	NoTarget          Kind = "no-target"
	TargetURL         Kind = "target-url"
	TargetUnreachable Kind = "target-unreachable"
	TargetCannotStart Kind = "target-cannot-start"
	PullUnreadable    Kind = "pull-status-unreadable"
	PullNeverRan      Kind = "pull-never-ran"
	PullStopped       Kind = "pull-stopped"
	PullTrouble       Kind = "pull-trouble"
	OtherSettings     Kind = "pull-has-other-settings"
	SettingsChanged   Kind = "pull-settings-changed"
	RefusedForTime    Kind = "deliveries-refused-for-time"
	LedgerNearlyFull  Kind = "ledger-nearly-full"
	AlertFailed       Kind = "alert-failed"
	TooOld            Kind = "deliveries-too-old"
	MaxAgeShort       Kind = "max-age-short"
	Forgotten         Kind = "deliveries-forgotten"
	LogUnreadable     Kind = "log-unreadable"
	HookFailed        Kind = "hook-failed"
	FieldMissing      Kind = "hook-field-missing"
	HookExpiring      Kind = "hook-expiring"
	HookExpired       Kind = "hook-expired"
	HookRefused       Kind = "hook-refused"
)

// The problems of other programs that use doctor.Watch.
const (
	OtherCondition Kind = "condition"
	OtherEvent     Kind = "event"
)
