package problemkind

// The machine and the settings of a relay.
var (
	Clock          = declare(Row{Name: "clock-unsynchronised", Key: "7da2aeeae0e548c8", Source: Machine, Alert: Condition, Grace: AfterBoot})
	InMemory       = declare(Row{Name: "mail-in-memory", Key: "17e27f817aa18d7e", Source: Machine, Alert: Condition})
	LostAtReboot   = declare(Row{Name: "lost-at-reboot", Key: "5851ddfe2e35466e", Source: Machine, Alert: Condition})
	NoOwners       = declare(Row{Name: "no-owners", Key: "51fcdae107986f3f", Source: Machine, Alert: Condition})
	NewVersion     = declare(Row{Name: "version-not-running", Key: "11051ce6b9a90de5", Source: Machine, Alert: Condition})
	LeftBehind     = declare(Row{Name: "mail-left-behind", Key: "f684c73cba75b2ba", Source: Machine, Alert: Condition})
	InternalErrors = declare(Row{Name: "internal-errors", Key: "3afcdfe8fcc67eeb", Source: Machine, Alert: Event})
	CannotStart    = declare(Row{Name: "cannot-start", Key: "777265528ca69c7c", Source: Machine, Alert: Condition})
	NotRunning     = declare(Row{Name: "not-running", Key: "e28a8a5e9d2cee66", Source: Machine, Alert: Condition})
)

// The store.
var (
	StoreFails = declare(Row{Name: "store-fails", Key: "34d433995ea4dcb1", Source: Store, Alert: Condition})
	StoreLost  = declare(Row{Name: "store-lost", Key: "ffec01fe0f0b5509", Source: Store, Alert: Loss,
		Replaces: []Kind{
			"store-fails", "disk-full", "store-full", "bytes-nearly-full", "count-nearly-full", "mail-expiring", "mailbox-full",
			"queue-nearly-full", "webhooks-waiting", "webhooks-expiring", "copies-waiting", "dead-letters",
		}})
	DiskFull = declare(Row{Name: "disk-full", Key: "7bd2f08523b0a053", Source: Store, Alert: Condition,
		Replaces: []Kind{"store-full", "bytes-nearly-full", "count-nearly-full"}})
	StoreFull = declare(Row{Name: "store-full", Key: "beb46fd91d1702e9", Source: Store, Alert: Condition,
		Replaces: []Kind{"bytes-nearly-full", "count-nearly-full"}})
	BytesNearlyFull = declare(Row{Name: "bytes-nearly-full", Key: "c7ae3785f78b26bb", Source: Store, Alert: Condition,
		Replaces: []Kind{"count-nearly-full"}})
	CountNearlyFull = declare(Row{Name: "count-nearly-full", Key: "9c9f51c26b22d1a3", Source: Store, Alert: Condition})
	Damaged         = declare(Row{Name: "mail-damaged", Key: "ca387ead957f31df", Source: Store, Alert: Loss})
	PoliciesDamaged = declare(Row{Name: "policies-damaged", Key: "48701f58a1095fa5", Source: Store, Alert: Event})
	WritesFailed    = declare(Row{Name: "writes-failed", Key: "391af9f246fe33b3", Source: Store, Alert: Event})
	RedisWarning    = declare(Row{Name: "redis-warning", Key: "f684c73cba75b2ba", Source: Store, Alert: Condition,
		Replaces: []Kind{"redis-warning"}})
)

// Mail and webhooks.
var (
	LossesUncounted = declare(Row{Name: "losses-uncounted", Key: "318f43bf1db3135a", Source: Store, Alert: Condition})
	MailExpiring    = declare(Row{Name: "mail-expiring", Key: "8a84ab168f4fbc97", Source: Losses, Alert: Condition})
	MailExpired     = declare(Row{Name: "mail-expired", Key: "8828bd60fbc694ce", Source: Losses, Alert: Loss,
		Replaces: []Kind{"mail-expiring"}})
	MailboxFull       = declare(Row{Name: "mailbox-full", Key: "b5fa7d158e2d0ef9", Source: Losses, Alert: Condition})
	MailRefused       = declare(Row{Name: "mail-refused", Key: "b9dcff63563c2dba", Source: Losses, Alert: Loss})
	WebhooksUncounted = declare(Row{Name: "webhooks-uncounted", Key: "99ae8ba2d29d4b38", Source: Store, Alert: Condition})
	QueueNearlyFull   = declare(Row{Name: "queue-nearly-full", Key: "8abf743525ade30c", Source: Queue, Alert: Condition,
		Replaces: []Kind{"webhooks-waiting"}})
	WebhooksWaiting  = declare(Row{Name: "webhooks-waiting", Key: "426dc2a5648777b1", Source: Queue, Alert: Condition})
	WebhooksExpiring = declare(Row{Name: "webhooks-expiring", Key: "33f18a8863757d26", Source: Losses, Alert: Condition})
	WebhooksExpired  = declare(Row{Name: "webhooks-expired", Key: "0152f6dfc7a92fc5", Source: Losses, Alert: Loss,
		Replaces: []Kind{"webhooks-expiring", "webhooks-waiting"}})
	WebhooksRefused = declare(Row{Name: "webhooks-refused", Key: "a8329dfcfa066f1e", Source: Losses, Alert: Loss})
	CopiesWaiting   = declare(Row{Name: "copies-waiting", Key: "dc3f424a82cb7523", Source: Store, Alert: Condition})
	CopiesFailed    = declare(Row{Name: "copies-failed", Key: "f064ea3bbaf81236", Source: Store, Alert: Loss,
		Replaces: []Kind{"copies-waiting"}})
	DeadLetters = declare(Row{Name: "dead-letters", Key: "034e657acae5e760", Source: Store, Alert: Condition})
)

// The ways to a relay.
var (
	NoAddress       = declare(Row{Name: "no-address", Key: "dbc731e912ce9077", Source: Machine, Alert: Condition})
	InternetRefused = declare(Row{Name: "internet-refused", Key: "7d4226e225290bce", Source: Machine, Alert: Condition,
		Replaces: []Kind{"internet-refused"}})
	AddressUnreachable = declare(Row{Name: "address-unreachable", Key: "63bcc9ac3d862e6a", Source: Machine, Alert: Condition, Grace: BriefOutage})
	CertificateMissing = declare(Row{Name: "certificate-missing", Key: "95903a327a8dcaf0", Source: Machine, Alert: Condition, Grace: WhileOrdering,
		Replaces: []Kind{"certificate-expired", "certificate-not-yet-valid", "certificate-overdue", "renewal-fails"}})
	CertificateExpired = declare(Row{Name: "certificate-expired", Key: "f84f09bf81c97384", Source: Machine, Alert: Condition, Grace: WhileOrdering,
		Replaces: []Kind{"certificate-missing", "certificate-not-yet-valid", "certificate-overdue", "renewal-fails"}})
	CertificateEarly = declare(Row{Name: "certificate-not-yet-valid", Key: "9f3c42c4d1e20979", Source: Machine, Alert: Condition,
		Replaces: []Kind{"certificate-overdue", "renewal-fails"}})
	CertificateOverdue = declare(Row{Name: "certificate-overdue", Key: "943760e014691aae", Source: Machine, Alert: Condition, Grace: WhileOrdering,
		Replaces: []Kind{"renewal-fails"}})
	RenewalFails = declare(Row{Name: "renewal-fails", Key: "83425423fc42c207", Source: Machine, Alert: Condition})
)

// What a relay calls.
var (
	Tor               = declare(Row{Name: "tor-unreachable", Key: "532377ff137bca32", Source: Machine, Alert: Condition})
	ShowsIP           = declare(Row{Name: "shows-ip-address", Key: "8ac3348e9a3fc008", Source: Machine, Alert: Condition})
	Gatekeeper        = declare(Row{Name: "gatekeeper-unreachable", Key: "9224c5f1aaba5f12", Source: Machine, Alert: Condition})
	Node              = declare(Row{Name: "node-unreachable", Key: "046ad0e2af8df657", Source: Machine, Alert: Condition})
	NotificationsFail = declare(Row{Name: "notifications-fail", Key: "513669ddc17991b8", Source: Machine, Alert: Condition})
	CallNeedsTor      = declare(Row{Name: "call-needs-tor", Key: "dae54758542900e6", Source: Machine, Alert: Condition,
		Replaces: []Kind{"call-fails-through-tor", "call-fails"}})
	TorCallFails = declare(Row{Name: "call-fails-through-tor", Key: "6bb2f59e6ec31847", Source: Machine, Alert: Condition, Grace: FewHeartbeats,
		Replaces: []Kind{"call-fails"}})
	CallFails = declare(Row{Name: "call-fails", Key: "afa2aff2c5f10646", Source: Machine, Alert: Condition, Grace: FewHeartbeats,
		Replaces: []Kind{"call-fails-through-tor"}})
)

// Backups.
var (
	OnionUnsaved   = declare(Row{Name: "onion-key-unsaved", Key: "44bb3f704e3c904f", Source: Machine, Alert: Condition})
	BackupTimerOff = declare(Row{Name: "backup-timer-off", Key: "f9fe9f0eebf8d251", Source: Machine, Alert: Condition,
		Replaces: []Kind{"nightly-backups-stopped"}})
	BackupFailed = declare(Row{Name: "backup-failed", Key: "64d9c89d18ee2e31", Source: Machine, Alert: Condition,
		Replaces: []Kind{"nightly-backups-never-made", "nightly-backups-stopped", "daily-backups-stopped"}})
	NightlyNever   = declare(Row{Name: "nightly-backups-never-made", Key: "5178a71ac02f2cb1", Source: Machine, Alert: Condition})
	NightlyStopped = declare(Row{Name: "nightly-backups-stopped", Key: "09b69902658f59a2", Source: Machine, Alert: Condition})
	DailyStopped   = declare(Row{Name: "daily-backups-stopped", Key: "a09317f340c75e2d", Source: Machine, Alert: Condition})
	BackupInFuture = declare(Row{Name: "backup-in-future", Key: "002eac2c4498efa2", Source: Machine, Alert: Condition})
	BackupOld      = declare(Row{Name: "backup-old", Key: "0b2d04943356e25f", Source: Machine, Alert: Condition})
)

// A home computer.
var (
	HomeSetup         = declare(Row{Name: "home-setup", Key: "ecd4e3251df571c6", Source: Machine, Alert: Condition})
	NoHooks           = declare(Row{Name: "no-hooks", Key: "7448c73bb6abc3c3", Source: Machine, Alert: Condition})
	HookSecret        = declare(Row{Name: "hook-secret", Key: "7a3a0767307f6f73", Source: Machine, Alert: Condition})
	RelayNearlyFull   = declare(Row{Name: "relay-nearly-full", Key: "bbba28a46d252ff0", Source: Relay, Alert: Condition})
	NoTarget          = declare(Row{Name: "no-target", Key: "bd7da54637161d33", Source: Machine, Alert: Condition})
	TargetURL         = declare(Row{Name: "target-url", Key: "7d06318605e8f465", Source: Machine, Alert: Condition})
	TargetUnreachable = declare(Row{Name: "target-unreachable", Key: "5ae26ef63fb1743d", Source: Machine, Alert: Condition})
	TargetCannotStart = declare(Row{Name: "target-cannot-start", Key: "4a2f10b6cf8638e1", Source: Machine, Alert: Condition})
	PullUnreadable    = declare(Row{Name: "pull-status-unreadable", Key: "3043b383302a369b", Source: Machine, Alert: Condition})
	PullNeverRan      = declare(Row{Name: "pull-never-ran", Key: "1c7489f54078620a", Source: Machine, Alert: Condition})
	PullStopped       = declare(Row{Name: "pull-stopped", Key: "6ebe3214d69091a6", Source: Machine, Alert: Condition})
	PullTrouble       = declare(Row{Name: "pull-trouble", Key: "709fd69c272613c7", Source: Machine, Alert: Condition})
	OtherSettings     = declare(Row{Name: "pull-has-other-settings", Key: "4768ec3fb34733a5", Source: Machine, Alert: Condition})
	SettingsChanged   = declare(Row{Name: "pull-settings-changed", Key: "7762c4d6676a6712", Source: Machine, Alert: Condition})
	RefusedForTime    = declare(Row{Name: "deliveries-refused-for-time", Key: "a68dddb8073a4343", Source: Machine, Alert: Condition})
	LedgerNearlyFull  = declare(Row{Name: "ledger-nearly-full", Key: "fd21fb5a2c22e231", Source: Machine, Alert: Condition})
	AlertFailed       = declare(Row{Name: "alert-failed", Key: "366cb1967473cc37", Source: Machine, Alert: Event})
	TooOld            = declare(Row{Name: "deliveries-too-old", Key: "e40371f36cfa6159", Source: Machine, Alert: Condition,
		Replaces: []Kind{"max-age-short"}})
	MaxAgeShort   = declare(Row{Name: "max-age-short", Key: "f4236980bf301d47", Source: Relay, Alert: Condition})
	Forgotten     = declare(Row{Name: "deliveries-forgotten", Key: "b63adc833e292dcc", Source: Machine, Alert: Condition})
	LogUnreadable = declare(Row{Name: "log-unreadable", Key: "83716991b5307ef9", Source: Machine, Alert: Condition})
	FieldMissing  = declare(Row{Name: "hook-field-missing", Key: "2eba60df7d627c39", Source: Machine, Alert: Condition})
	HookFailed    = declare(Row{Name: "hook-failed", Key: "f684c73cba75b2ba", Source: Machine, Alert: Loss})
	HookExpiring  = declare(Row{Name: "hook-expiring", Key: "6a8bd57dd80a8d34", Source: Relay, Alert: Condition})
	HookExpired   = declare(Row{Name: "hook-expired", Key: "e5ad6d223e0d8d15", Source: Relay, Alert: Loss,
		Replaces: []Kind{"hook-expiring"}})
	HookRefused = declare(Row{Name: "hook-refused", Key: "a16c113524236dee", Source: Relay, Alert: Loss})
)

// The problems of other programs that use homedoctor.Watch.
var (
	OtherCondition = declare(Row{Name: "condition", Key: "596d40a4ed24c02a", Source: Machine, Alert: Condition})
	OtherEvent     = declare(Row{Name: "event", Key: "b8e1f80bd70ae078", Source: Machine, Alert: Event})
)
