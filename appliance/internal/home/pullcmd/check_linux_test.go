package pullcmd

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/monitor/homedoctor"
	"github.com/holdmail/holdmail/appliance/webhook/pairing"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestDoctorEndsBesideAStuckPull(t *testing.T) {
	f, k := pairedHome(t)
	computer := home.Computer{Key: k, KeyFile: f.Key, State: f.State}
	j, err := Pull{LogMax: 1 << 20, LedgerMax: 1 << 20}.openJournal(computer)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	t.Chdir(f.State) // the path of a socket has at most 107 bytes
	computer.State = "."
	socket, err := net.Listen("unix", filepath.Join(computer.State, settings.SocketName))
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	defer func(usual time.Duration) { deliverylog.AnswerTimeout = usual }(deliverylog.AnswerTimeout)
	deliverylog.AnswerTimeout = 50 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	err = useLog(ctx, computer, func(log homedoctor.Deliveries) error { return eachFailed(ctx, log, func(journal.Entry) {}) })
	if err == nil || !strings.Contains(err.Error(), "is stuck") {
		t.Errorf("error %v, want one that says that pull is stuck", err)
	}
}

func TestDoctorLeavesOutAFailureThatTheCorrectedTargetHasAccepted(t *testing.T) {
	folder, hook := t.TempDir(), pull.NewHook("site")
	hook.To = []string{"http://127.0.0.1:2"}
	computer := home.Computer{KeyFile: filepath.Join(folder, "key"), Hooks: filepath.Join(folder, "hooks"), State: folder}
	key, errKey := pairing.Create(computer.KeyFile, false)
	j, err := journal.Open(filepath.Join(folder, settings.JournalName), key, journal.Limits{LedgerBytes: 1 << 20, LogBytes: 1 << 20, LogAge: time.Hour})
	if err := errors.Join(errKey, err, hookfile.AppendLine(computer.Hooks, hook.Line())); err != nil {
		t.Fatal(err)
	}
	save := func(id string, event byte, to string, state journal.State) error {
		return j.Save(time.Now(), &journal.Entry{ID: id, HookHash: hookhash.Text(hook.ID), Received: time.Now(), Arrived: time.Now(), Sealed: []byte("sealed"),
			Event: [32]byte{event}, Digests: [][32]byte{{event}}, Targets: []journal.Target{{To: to, State: state}}})
	}
	err = errors.Join(save("settled", 1, "http://127.0.0.1:1", journal.Refused), save("resent", 1, hook.To[0], journal.Accepted),
		save("owed", 2, hook.To[0], journal.Refused), j.Close())
	var got []journal.State
	err = errors.Join(err, useLog(t.Context(), computer, func(log homedoctor.Deliveries) error {
		return eachFailed(t.Context(), log, func(e journal.Entry) { got = append(got, e.Targets[0].State) })
	}))
	if want := []journal.State{journal.Repeat, journal.Refused}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
