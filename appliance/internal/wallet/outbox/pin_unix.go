//go:build unix

package outbox

// pin does nothing: the mail folder may be renamed while a slot is locked, and the slot notices that.
func (Outbox) pin() (unpin func()) { return func() {} }
