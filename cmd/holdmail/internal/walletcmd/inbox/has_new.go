package inbox

// HasNew reports whether there is an entry that has not been shown, or only without its content. It writes nothing.
func (in Inbox) HasNew() bool {
	waiting, _ := in.waiting() // a folder that cannot be read has nothing to show
	marks, _ := in.marks()
	return len(waiting) > 0 || len(marks) > 0
}
