package readcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/typed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

const (
	// fileInterval is the time between two looks of --follow at the identity file.
	fileInterval = 2 * time.Second
	// noticeInterval is the time between two rounds of questions for notices.
	noticeInterval = time.Minute
)

// warnings prints what --follow finds, once for as long as it lasts. The zero value is ready for use.
type warnings struct {
	mu      sync.Mutex          // guards printed
	printed map[string][]string // by subject
}

// update prints the texts that are new for a subject. If sure is true, it forgets the subject's other texts.
func (w *warnings) update(subject string, texts []string, sure bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.printed[subject]
	added := slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return slices.Contains(before, text) })
	cli.WarnEach(added)
	if !sure {
		const most = 100
		texts = slices.Concat(added, before[:min(len(before), most)])
	}
	if w.printed == nil {
		w.printed = map[string][]string{}
	}
	w.printed[subject] = texts
}

// watchNotices prints the notices of one relay until ctx ends.
func (c collector) watchNotices(ctx context.Context, address string, w *warnings) {
	for pause := minPause; ; pause = min(2*pause, noticeInterval) {
		limited, cancel := context.WithTimeout(ctx, c.noticeTimeout(address))
		notices, sure := c.notices(limited, address)
		cancel()
		if ctx.Err() != nil {
			return
		}
		w.update(relayName(address), notices, sure)
		if sure {
			pause = noticeInterval
		}
		if transport.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// reload returns a collector with the relays that the identity file has at present, or errReplaced.
func (c collector) reload(w *warnings) (_ collector, changed bool, err error) {
	saved, err := c.current()
	if err != nil || c.source.fixedRelays || c.source.file == "" {
		return c, false, err
	}
	relays := wallet.RelaysOf(saved)
	if slices.Equal(relays, c.relays) {
		return c, false, nil
	}
	if err := wallet.CheckRelays(relays); err != nil {
		w.update("list", []string{fmt.Sprintf("the changed list of relays in %s is not used: %v", c.source.file, err)}, true)
		return c, false, nil
	}
	c.owner = saved
	c.relays = relays
	cli.Tell("the list of relays has changed; fetching from %s", typed.Line(relayName(strings.Join(relays, ", "))))
	return c, true, nil
}
