package inbox

// HasNew reports whether there is an entry that has not been shown. It writes nothing.
func (in Inbox) HasNew() bool {
	waiting, _ := in.waiting() // a folder that cannot be read has nothing to show
	return len(waiting) > 0
}
