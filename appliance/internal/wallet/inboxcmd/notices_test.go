package inboxcmd

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestThePageKeepsWarningsAndNews(t *testing.T) {
	var n notices
	_, said := wallettest.Printed(t, func() error {
		notify := notice.Func(n.take)
		notify.Warn("a mistake\x1b")
		notify.Tell("news")
		notify.Give(notice.Waiting, "a message waits")
		notify.Begin("sending", 1).End()
		return nil
	})
	wallettest.WantSaid(t, said, "holdmail: news\nholdmail: warning: a message waits\n")
	kept := n.all()
	if len(kept) != 2 || !kept[0].IsWarning || kept[1].IsWarning || kept[1].Text != "news" {
		t.Fatalf("the page keeps %v, want the warning and the news", kept)
	}
	if strings.Contains(kept[0].Text, "\x1b") {
		t.Errorf("the warning is %q, want it escaped", kept[0].Text)
	}
}
