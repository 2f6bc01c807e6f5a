package control_test

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
)

// mail is a relay whose copy is a text.
type mail struct {
	text  string
	took  time.Duration // to copy it
	undo  time.Duration // to remove a copy that is not wanted any more
	err   error
	saved []int64
}

func (m *mail) Copy(ctx context.Context, progress func(int64)) (*os.File, error) {
	if m.err != nil {
		return nil, m.err
	}
	progress(1)
	select {
	case <-time.After(m.took):
	case <-ctx.Done():
		time.Sleep(m.undo)
		return nil, context.Cause(ctx)
	}
	progress(int64(len(m.text)))
	f, err := os.CreateTemp("", "")
	if err != nil {
		return nil, err
	}
	_, err = f.WriteString(m.text)
	_, errSeek := f.Seek(0, io.SeekStart)
	return f, errors.Join(err, errSeek, os.Remove(f.Name()))
}

func (m *mail) Check(_ context.Context, progress func(int64)) (control.Findings, error) {
	progress(1)
	return control.Findings{Messages: 1, Bytes: int64(len(m.text)), Damaged: []string{"a page"}}, m.err
}

func (m *mail) Saved(bytes int64) error {
	m.saved = append(m.saved, bytes)
	return m.err
}

func TestABackupArrivesWholeAndIsRecorded(t *testing.T) {
	t.Parallel() // takes longer than a client may take to send a request
	o, m := options(t), &mail{text: strings.Repeat("mail", 1<<20), took: 6 * time.Second}
	o.Backups = m
	serve(t, o)
	var progress []int64
	backup, err := control.NewBackup(t.Context(), o.Socket, func(n int64) { progress = append(progress, n) })
	if err != nil {
		t.Fatal(err)
	}
	defer backup.Close()
	if _, err := control.NewBackup(t.Context(), o.Socket, func(int64) {}); err == nil || !strings.Contains(err.Error(), "another backup is running") {
		t.Errorf("a second Backup = %v", err)
	}
	got, err := io.ReadAll(backup)
	bytes := int64(len(m.text))
	if err != nil || string(got) != m.text || !slices.Equal(progress, []int64{1, bytes}) {
		t.Errorf("the backup has %d of %d bytes, %v, after the progress %v", len(got), bytes, err, progress)
	}
	if err := control.BackupSaved(t.Context(), o.Socket, bytes); err != nil || !slices.Equal(m.saved, []int64{bytes}) {
		t.Errorf("BackupSaved = %v, and the relay has recorded %v", err, m.saved)
	}
}

// On a slow disk, the relay still removes its copy when the client has long gone and the next command begins.
func TestTheNextCallWaitsForABackupWhoseClientHasGone(t *testing.T) {
	t.Parallel() // takes longer than a client may take to send a request
	o := options(t)
	o.Backups = &mail{text: "mail", took: time.Hour, undo: 6 * time.Second}
	serve(t, o)
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	if _, err := control.NewBackup(ctx, o.Socket, func(int64) { leave() }); !errors.Is(err, context.Canceled) {
		t.Fatalf("the backup that was cancelled = %v", err)
	}
	if got, err := control.Check(t.Context(), o.Socket, func(int64) {}); err != nil || got.Bytes != 4 {
		t.Errorf("the next Check = %+v, %v; want what the relay has found", got, err)
	}
}

func TestABackupEndsWithAnErrorWhenTheRelayStops(t *testing.T) {
	o := options(t)
	o.Backups = &mail{text: strings.Repeat("mail", 4<<20)}
	stop := serve(t, o)
	backup, err := control.NewBackup(t.Context(), o.Socket, func(int64) {})
	if err != nil {
		t.Fatal(err)
	}
	defer backup.Close()
	stop()
	if _, err := io.Copy(io.Discard, backup); err == nil {
		t.Error("the backup looks complete")
	}
}

func TestTheOperatorCanCheckTheMailOfARunningRelay(t *testing.T) {
	o, m := options(t), &mail{text: "mail"}
	o.Backups = m
	serve(t, o)
	got, err := control.Check(t.Context(), o.Socket, func(int64) {})
	if err != nil || got.Bytes != 4 || !slices.Equal(got.Damaged, []string{"a page"}) {
		t.Errorf("Check = %+v, %v; want what the relay has found", got, err)
	}
	m.err = errors.New("the relay is stopping")
	if _, err := control.Check(t.Context(), o.Socket, func(int64) {}); err == nil || !strings.Contains(err.Error(), "the relay is stopping") {
		t.Errorf("Check = %v", err)
	}
}

func TestTheClientLearnsWhyThereIsNoBackup(t *testing.T) {
	o := options(t)
	o.Backups = &mail{err: errors.New("the disk is full")}
	serve(t, o)
	if _, err := control.NewBackup(t.Context(), o.Socket, func(int64) {}); err == nil || !strings.Contains(err.Error(), "the disk is full") {
		t.Errorf("Backup = %v", err)
	}
}
