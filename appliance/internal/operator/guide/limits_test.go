package guide

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
)

// offered accepts the offers for a machine, one after the other. It returns what they set, and the state after them.
func offered(t *testing.T, f *fake, offers ...func(state) offer) (set []string, after state) {
	t.Helper()
	after, err := f.State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	limits := func(s state) [3]int64 { return [3]int64{s.UploadLimit, s.Caps.RecipientBytes, s.Caps.TotalBytes} }
	for _, offerFor := range offers {
		o := offerFor(after)
		f.settings, set = append(f.settings, o.set...), append(set, o.set...)
		if after, err = f.State(t.Context()); err != nil {
			t.Fatalf("the relay refuses %q: %v", o.set, err)
		}
		if limits(o.state) != limits(after) {
			t.Errorf("%q is shown as %d, and gives %d", o.set, limits(o.state), limits(after))
		}
	}
	return set, after
}

func TestLimitsFitTheDiskAndWhatIsSet(t *testing.T) {
	for _, tt := range []struct {
		name, setting          string
		free, stored           int64 // MiB
		is32Bit                bool
		upload, mailbox, total int64 // MiB
	}{
		{name: "a large disk", free: 500_000, upload: 20, mailbox: 4096, total: 8192},
		{name: "a fifth of the disk", free: 20_480, upload: 20, mailbox: 2048, total: 4096},
		{name: "an SD card", free: 4000, upload: 20, mailbox: 384, total: 768},
		{name: "a 32-bit board", free: 500_000, is32Bit: true, upload: 20, mailbox: 192, total: 384},
		{name: "a small disk", free: 300, upload: 20, mailbox: 32, total: 64},
		{name: "a small disk with much mail", free: 300, stored: 100, upload: 20, mailbox: 128, total: 256},
		{name: "a full disk", free: 100, upload: 5, mailbox: 16, total: 256},
		{name: "no disk", free: -1, upload: 20, mailbox: 128, total: 256},
		{name: "an upload limit", setting: "ARCHON_DIDCOMM_UPLOAD_LIMIT=1mb", free: 4000, upload: 1, mailbox: 384, total: 768},
		{name: "a mailbox", setting: "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=8mb", free: 4000, upload: 5, mailbox: 8, total: 768},
		{name: "a total", setting: "ARCHON_DIDCOMM_MAX_TOTAL_BYTES=100mb", free: 4000, upload: 20, mailbox: 50, total: 100},
		{name: "a memory budget", setting: "HOLDMAIL_MEMORY_BUDGET=32mb", free: 4000, upload: 5, mailbox: 384, total: 768},
		{name: "a common budget", setting: "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES=48mb", free: 4000, upload: 20, mailbox: 384, total: 768},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, append(strings.Fields(tt.setting), "HOLDMAIL_MAILBOXES="+friend)...)
			f.state.freeBytes, f.state.running.Store.Bytes, f.state.is32Bit = tt.free*mib, tt.stored*mib, tt.is32Bit
			set, after := offered(t, f, roomOffer, envelopeOffer)
			want := [3]int64{tt.upload * mib, tt.mailbox * mib, tt.total * mib}
			if got := [3]int64{after.UploadLimit, after.Caps.RecipientBytes, after.Caps.TotalBytes}; got != want {
				t.Errorf("%q gives %d, want %d", set, got, want)
			}
			if name, _, ok := strings.Cut(tt.setting, "="); ok && strings.Contains(strings.Join(set, " "), name) {
				t.Errorf("%q changes %s", set, name)
			}
			if after.MemoryBudget > 96*mib {
				t.Errorf("the memory budget is %d, want at most 96 MiB for a small board", after.MemoryBudget)
			}
			if again, _ := offered(t, f, roomOffer, envelopeOffer); again != nil {
				t.Errorf("a second run offers %q, want nothing", again)
			}
		})
	}
}

func TestTheBudgetsOfAClosedRelayFollowTheShareOfOneNetwork(t *testing.T) {
	for _, tt := range []struct {
		name, setting       string
		open                bool
		free                int64 // MiB
		source, common, tor int64 // MiB
	}{
		{name: "a large disk", free: 500_000, source: 1024, common: 1536, tor: 1536},
		{name: "an SD card", free: 4000, source: 96, common: 144, tor: 144},
		{name: "a share just above the least budget", free: 2900, source: 72, common: 128, tor: 128},
		{name: "a small disk", free: 300, source: 64, common: 128, tor: 128},
		{name: "no disk", free: -1, source: 64, common: 128, tor: 128},
		{name: "a large total", setting: totalLimit + "=20gb", free: 500_000, source: 1024, common: 1536, tor: 1536},
		{name: "a small mailbox", setting: mailboxLimit + "=400mb", free: 500_000, source: 150, common: 225, tor: 225},
		{name: "a common budget", setting: commonLimit + "=100mb", free: 500_000, source: 100, common: 100, tor: 1536},
		{name: "a budget for one sender", setting: sourceLimit + "=100mb", free: 500_000, source: 100, common: 150, tor: 150},
		{name: "the budgets of an earlier run", setting: commonLimit + "=128mb " + sourceLimit + "=64mb", free: 500_000, source: 64, common: 128, tor: 128},
		{name: "no rate limit", setting: "HOLDMAIL_RATE_LIMIT=off", free: 500_000, source: 16, common: 64, tor: 32},
		{name: "an open relay", open: true, free: 500_000, source: 64, common: 128, tor: 128},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, append(strings.Fields(tt.setting), "HOLDMAIL_ONION_LISTEN=127.0.0.1:4237")...)
			f.state.freeBytes, f.state.closed = tt.free*mib, !tt.open
			set, after := offered(t, f, roomOffer)
			want := [3]int64{tt.source * mib, tt.common * mib, tt.tor * mib}
			if got := [3]int64{after.DepositPerSource, after.DepositGlobal, after.Onion.DepositGlobal}; got != want {
				t.Errorf("%q gives %d, want %d", set, got, want)
			}
		})
	}
}

func TestAnOfferFitsTheLimitsInTheUnit(t *testing.T) {
	_, s := offered(t, newFake(t, "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=16mb"))
	s.addOutsideSettings([]control.Setting{
		{Name: totalLimit, Value: "64mb", From: config.FromFlag},
		{Name: commonLimit, Value: "33554432", From: config.FromEnvironment},
	})
	if got, want := strings.Join(roomOffer(s).set, " "), mailboxLimit+"=32mb"; got != want {
		t.Errorf("got the offer %q, want %q", got, want)
	}
}

func TestLimitsWithAValueAreRaisedOnlyIfThatGainsMuch(t *testing.T) {
	const earlier = "total=2048 mailbox=256 common=128 source=64"
	names := strings.NewReplacer("total", totalLimit, "mailbox", mailboxLimit, "common", commonLimit, "source", sourceLimit, "tor", torLimit)
	settings := func(short string) (all []string) {
		for setting := range strings.FieldsSeq(names.Replace(short)) {
			all = append(all, setting+"mb")
		}
		return all
	}
	for _, tt := range []struct {
		name, given, outside string
		free                 int64 // MiB
		open, is32Bit        bool
		want                 string
	}{
		{name: "the limits of an earlier release", given: earlier, free: 10_240, want: "mailbox=1024 common=384 source=256"},
		{name: "the room for 147 MB", given: "total=2048 mailbox=1024 common=384 source=256", free: 50_000, want: "total=8192 mailbox=4096 common=1536 source=1024"},
		{name: "the room for 295 MB", given: "total=4096 mailbox=2048 common=768 source=512", free: 50_000, want: "total=8192 mailbox=4096 common=1536 source=1024"},
		{name: "a little more free space", given: "total=6912 mailbox=3456 common=1296 source=864", free: 36_000},
		{name: "higher limits stay", given: "total=20000 mailbox=1024 common=5000 source=256", free: 50_000, want: "mailbox=4992 source=1024"},
		{name: "room enough", given: "total=7168 mailbox=3072 common=1344 source=896", free: 500_000},
		{name: "budgets that pause 500 MB", given: "total=8192 mailbox=3072 common=768 source=512", free: 50_000, want: "common=1536 source=1024"},
		{name: "an open relay", given: earlier, free: 10_240, open: true, want: "mailbox=1024"},
		{name: "a larger disk", given: "total=192 mailbox=96 common=128 source=64", free: 4000, want: "total=768 mailbox=384 common=144 source=96"},
		{name: "just twice the form", given: "total=1024 mailbox=512 common=192 source=128", free: 10_240},
		{name: "a smaller disk", given: "total=2048 mailbox=1024 common=384 source=256", free: 1000},
		{name: "a mailbox that guards a small disk", given: "total=4096 mailbox=16 common=128 source=64", free: 1000, want: "mailbox=96"},
		{name: "a default mailbox that does so", given: "total=4096 common=128 source=64", free: 1000, want: "mailbox=96"},
		{name: "a large total on a large disk", given: "total=8192 mailbox=16 common=384 source=256", free: 500_000, want: "mailbox=4096 common=1536 source=1024"},
		{name: "32 bits", given: "total=64 mailbox=16 common=128 source=64", free: 10_240, is32Bit: true, want: "total=384 mailbox=192"},
		{name: "Redis", given: "total=1024 mailbox=16 common=128 source=64", free: -1, want: "mailbox=512 common=192 source=128"},
		{name: "a full disk", given: "total=64 mailbox=16", free: 100},
		{name: "defaults are enough", given: "total=1536 common=384 source=256", free: 10_240, want: "mailbox=768"},

		{name: "budgets that pause", given: "total=2048 mailbox=1024 common=128 source=64", free: 10_240, want: "common=384 source=256"},
		{name: "budgets that pause on an open relay", given: "total=2048 mailbox=1024 common=32 source=16", free: 10_240, open: true},
		{name: "budgets that would just double", given: "total=2048 mailbox=1024 common=192 source=128", free: 10_240},
		{name: "low budgets that pause nothing", given: "total=64 mailbox=32 common=32 source=16", free: 300},
		{name: "the common budget pauses", given: "total=2048 mailbox=1024 common=160 source=160", free: 10_240, want: "common=384 source=256"},
		{name: "budgets follow the limits that stay", given: "total=1536 mailbox=768 common=128 source=64", free: 10_240, want: "common=288 source=192"},
		{name: "a higher budget stays", given: "total=2048 mailbox=1024 common=1000 source=64", free: 10_240, want: "source=256"},
		{name: "Tor's budget", given: "total=2048 mailbox=1024 common=384 source=256 tor=32", free: 10_240, want: "tor=384"},

		{name: "a mailbox from a flag", given: earlier, outside: "mailbox", free: 10_240},
		{name: "budgets from flags", given: earlier, outside: "common source", free: 10_240, want: "mailbox=1024"},
		{name: "a common budget from a flag", given: earlier, outside: "common", free: 10_240, want: "mailbox=1024 source=128"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, settings(tt.given)...)
			if strings.Contains(tt.given, "tor") {
				f.settings = append(f.settings, "HOLDMAIL_ONION_NAME="+onionName)
			}
			for name := range strings.FieldsSeq(names.Replace(tt.outside)) {
				f.outside = append(f.outside, config.Setting{Name: name, From: config.FromFlag})
			}
			f.state.freeBytes, f.state.closed, f.state.is32Bit = tt.free*mib, !tt.open, tt.is32Bit
			if got, _ := offered(t, f, largestOffer); !slices.Equal(got, settings(tt.want)) {
				t.Errorf("got the offer %q, want %q", got, settings(tt.want))
			}
			if again, _ := offered(t, f, largestOffer); again != nil {
				t.Errorf("a second run offers %q, want nothing", again)
			}
		})
	}
}
