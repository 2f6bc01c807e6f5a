package backups_test

import (
	"crypto/sha256"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestABackupIsReadBackFromItsDisk(t *testing.T) {
	for _, tt := range []struct {
		name string
		disk func(path string) error // what happens to the written file
		want string
	}{
		{"unchanged", func(string) error { return nil }, ""},
		{"changed", func(path string) error { return os.WriteFile(path, []byte("meal"), 0o600) }, "different data"},
		{"lost", os.Remove, "cannot read back"},
		{"listed late", func(path string) error {
			time.AfterFunc(time.Second, func() { os.Rename(path+".away", path) })
			return os.Rename(path, path+".away")
		}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				folder, sum := t.TempDir(), sha256.Sum256([]byte("mail"))
				b := mustCreate(t, folder)
				_, err := b.WriteString("mail")
				if err := errors.Join(err, tt.disk(b.Name())); err != nil {
					t.Fatal(err)
				}
				if err := b.ReadBack(sum[:]); (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
					t.Errorf("ReadBack = %v, want %q", err, tt.want)
				}
				if err := b.Close(); err != nil {
					t.Error(err)
				}
				checkFolder(t, folder)
			})
		})
	}
}

func TestAFinishedBackupCanBeRead(t *testing.T) {
	b := mustCreate(t, t.TempDir())
	defer b.Close()
	_, err := b.WriteString("mail")
	_, errFinish := b.Finish()
	got := make([]byte, 4)
	_, errRead := b.ReadAt(got, 0)
	if err := errors.Join(err, errFinish, errRead); err != nil || string(got) != "mail" {
		t.Errorf("the backup has %q, %v; want mail", got, err)
	}
}
