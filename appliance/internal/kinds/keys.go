package kinds

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"sync"
)

// Key returns the key of the only problem of a kind. Dismissals are stored under keys.
func (k Kind) Key() string { return cmp.Or(released()[k], Hash(string(k))) }

// KeyAbout returns the key of the problem of a kind that has this subject.
func (k Kind) KeyAbout(subject string) string { return Hash(k.Key() + subject) }

// Hash returns 16 hexadecimal digits that stand for a text.
func Hash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// OfReleased returns the kind of an alert that 9e60005 has recorded, with the hash of its key and its text, or "" if only
// its subject would tell.
func OfReleased(hashedKey, text string) Kind {
	switch {
	case strings.HasPrefix(text, "hook "): // which of the events of a hook it is does not matter
		return HookExpired
	case strings.HasPrefix(text, "copies for "):
		return CopiesWaiting
	case hashedKey == Hash(RedisWarning.Key()): // it shares its key with two kinds that always have a subject
		return RedisWarning
	}
	for k := range released() {
		if hashedKey == Hash(k.Key()) || hashedKey == Hash(k.KeyAbout("")) {
			return k
		}
	}
	return ""
}

// released has the keys that 9e60005 has stored for the kinds that it knew.
var released = sync.OnceValue(func() map[Kind]string {
	return map[Kind]string{
		Clock:              "7da2aeeae0e548c8",
		InMemory:           "17e27f817aa18d7e",
		NoOwners:           "51fcdae107986f3f",
		NewVersion:         "11051ce6b9a90de5",
		LeftBehind:         "f684c73cba75b2ba",
		InternalErrors:     "3afcdfe8fcc67eeb",
		DiskFull:           "7bd2f08523b0a053",
		StoreFull:          "beb46fd91d1702e9",
		BytesNearlyFull:    "c7ae3785f78b26bb",
		CountNearlyFull:    "9c9f51c26b22d1a3",
		Damaged:            "ca387ead957f31df",
		PoliciesDamaged:    "48701f58a1095fa5",
		WritesFailed:       "391af9f246fe33b3",
		RedisWarning:       "f684c73cba75b2ba",
		LossesUncounted:    "318f43bf1db3135a",
		MailExpiring:       "8a84ab168f4fbc97",
		MailExpired:        "8828bd60fbc694ce",
		MailboxFull:        "b5fa7d158e2d0ef9",
		WebhooksUncounted:  "99ae8ba2d29d4b38",
		QueueNearlyFull:    "8abf743525ade30c",
		WebhooksWaiting:    "426dc2a5648777b1",
		WebhooksExpiring:   "33f18a8863757d26",
		WebhooksExpired:    "0152f6dfc7a92fc5",
		WebhooksRefused:    "a8329dfcfa066f1e",
		CopiesWaiting:      "dc3f424a82cb7523",
		DeadLetters:        "034e657acae5e760",
		NoAddress:          "dbc731e912ce9077",
		AddressUnreachable: "63bcc9ac3d862e6a",
		CertificateMissing: "95903a327a8dcaf0",
		CertificateExpired: "f84f09bf81c97384",
		CertificateEarly:   "9f3c42c4d1e20979",
		CertificateOverdue: "943760e014691aae",
		RenewalFails:       "83425423fc42c207",
		Tor:                "532377ff137bca32",
		Gatekeeper:         "9224c5f1aaba5f12",
		NotificationsFail:  "513669ddc17991b8",
		CallNeedsTor:       "dae54758542900e6",
		TorCallFails:       "6bb2f59e6ec31847",
		CallFails:          "afa2aff2c5f10646",
		OnionUnsaved:       "44bb3f704e3c904f",
		BackupTimerOff:     "f9fe9f0eebf8d251",
		BackupFailed:       "64d9c89d18ee2e31",
		NightlyNever:       "5178a71ac02f2cb1",
		NightlyStopped:     "09b69902658f59a2",
		DailyStopped:       "a09317f340c75e2d",
		BackupInFuture:     "002eac2c4498efa2",
		BackupOld:          "0b2d04943356e25f",
		HomeSetup:          "ecd4e3251df571c6",
		NoHooks:            "7448c73bb6abc3c3",
		HookSecret:         "7a3a0767307f6f73",
		RelayNearlyFull:    "bbba28a46d252ff0",
		NoTarget:           "bd7da54637161d33",
		TargetURL:          "7d06318605e8f465",
		TargetUnreachable:  "5ae26ef63fb1743d",
		TargetCannotStart:  "4a2f10b6cf8638e1",
		PullUnreadable:     "3043b383302a369b",
		PullNeverRan:       "1c7489f54078620a",
		PullStopped:        "6ebe3214d69091a6",
		PullTrouble:        "709fd69c272613c7",
		OtherSettings:      "4768ec3fb34733a5",
		SettingsChanged:    "7762c4d6676a6712",
		RefusedForTime:     "a68dddb8073a4343",
		LedgerNearlyFull:   "fd21fb5a2c22e231",
		AlertFailed:        "366cb1967473cc37",
		TooOld:             "e40371f36cfa6159",
		MaxAgeShort:        "f4236980bf301d47",
		Forgotten:          "b63adc833e292dcc",
		LogUnreadable:      "83716991b5307ef9",
		HookFailed:         "f684c73cba75b2ba",
		HookExpiring:       "6a8bd57dd80a8d34",
		HookExpired:        "e5ad6d223e0d8d15",
		HookRefused:        "a16c113524236dee",
	}
})
