package outbox

import (
	"path/filepath"

	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// pin shares the lock of the mail folder, as a read does. Windows renames no folder with the open file of a slot in it,
// so "identity new --replace" must wait before it begins.
func (o Outbox) pin() (unpin func()) {
	mail := filepath.Dir(string(o))
	_ = durable.MakeFolder(mail) // lock reports the error
	f, err := filelock.OpenMovableFolder(mail)
	if err != nil {
		return func() {}
	}
	_ = filelock.Wait(f, filelock.Shared) // without the lock, a rename fails and is undone
	return func() { f.Close() }
}
