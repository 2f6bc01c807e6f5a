package kinds

import (
	"sync"
)

// Traits are what all problems of a kind have in common.
type Traits struct {
	// Event means that something has happened, which cannot be resolved. All other problems are conditions.
	Event bool
	// Loss means that messages have not reached their recipient.
	Loss   bool
	Source Source
	// Replaces has the problems that end, or can no longer be seen, because this one begins. They are not resolved.
	Replaces []Kind
}

// Source is what a check reads. While a source cannot be read, its problems are not tested.
type Source string

// The sources. The machine itself can always be read.
const (
	Machine Source = ""
	Store   Source = "store"
	Losses  Source = "losses" // the record of losses in the store
	Queue   Source = "queue"  // the webhooks in the store
	Relay   Source = "relay"  // as a home computer sees it
)

// InStore reports whether a source is the same for all relays that share a store.
func (s Source) InStore() bool { return s == Store || s == Losses || s == Queue }

// Traits returns the traits of a kind.
func (k Kind) Traits() Traits { return traits()[k] }

// traits leaves out the plain conditions of the machine.
var traits = sync.OnceValue(func() map[Kind]Traits {
	return map[Kind]Traits{
		InternalErrors:     {Event: true},
		StoreFails:         {Source: Store},
		DiskFull:           {Source: Store, Replaces: []Kind{StoreFull, BytesNearlyFull, CountNearlyFull}},
		StoreFull:          {Source: Store, Replaces: []Kind{BytesNearlyFull, CountNearlyFull}},
		BytesNearlyFull:    {Source: Store, Replaces: []Kind{CountNearlyFull}},
		CountNearlyFull:    {Source: Store},
		Damaged:            {Event: true, Loss: true, Source: Store},
		PoliciesDamaged:    {Event: true, Source: Store},
		WritesFailed:       {Event: true, Source: Store},
		RedisWarning:       {Source: Store, Replaces: []Kind{RedisWarning}},
		LossesUncounted:    {Source: Store},
		MailExpiring:       {Source: Losses},
		MailExpired:        {Event: true, Loss: true, Source: Losses, Replaces: []Kind{MailExpiring}},
		MailboxFull:        {Source: Losses},
		MailRefused:        {Event: true, Loss: true, Source: Losses},
		WebhooksUncounted:  {Source: Store},
		QueueNearlyFull:    {Source: Queue, Replaces: []Kind{WebhooksWaiting}},
		WebhooksWaiting:    {Source: Queue},
		WebhooksExpiring:   {Source: Losses},
		WebhooksExpired:    {Event: true, Loss: true, Source: Losses, Replaces: []Kind{WebhooksExpiring, WebhooksWaiting}},
		WebhooksRefused:    {Event: true, Loss: true, Source: Losses},
		CopiesWaiting:      {Source: Store},
		CopiesFailed:       {Event: true, Loss: true, Source: Store, Replaces: []Kind{CopiesWaiting}},
		DeadLetters:        {Source: Store},
		InternetRefused:    {Replaces: []Kind{InternetRefused}},
		CertificateMissing: {Replaces: []Kind{CertificateExpired, CertificateEarly, CertificateOverdue, RenewalFails}},
		CertificateExpired: {Replaces: []Kind{CertificateMissing, CertificateEarly, CertificateOverdue, RenewalFails}},
		CertificateEarly:   {Replaces: []Kind{CertificateOverdue, RenewalFails}},
		CertificateOverdue: {Replaces: []Kind{RenewalFails}},
		CallNeedsTor:       {Replaces: []Kind{TorCallFails, CallFails}},
		TorCallFails:       {Replaces: []Kind{CallFails}},
		CallFails:          {Replaces: []Kind{TorCallFails}},
		BackupTimerOff:     {Replaces: []Kind{NightlyStopped}},
		BackupFailed:       {Replaces: []Kind{NightlyNever, NightlyStopped, DailyStopped}},
		RelayNearlyFull:    {Source: Relay},
		AlertFailed:        {Event: true},
		TooOld:             {Replaces: []Kind{MaxAgeShort}},
		MaxAgeShort:        {Source: Relay},
		HookFailed:         {Event: true, Loss: true},
		HookExpiring:       {Source: Relay},
		HookExpired:        {Event: true, Loss: true, Source: Relay, Replaces: []Kind{HookExpiring}},
		HookRefused:        {Event: true, Loss: true, Source: Relay},
		OtherEvent:         {Event: true},
		StoreLost: {Event: true, Loss: true, Source: Store, Replaces: []Kind{
			StoreFails, DiskFull, StoreFull, BytesNearlyFull, CountNearlyFull, MailExpiring, MailboxFull,
			QueueNearlyFull, WebhooksWaiting, WebhooksExpiring, CopiesWaiting, DeadLetters,
		}},
	}
})
