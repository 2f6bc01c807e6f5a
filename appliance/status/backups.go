package status

// BackupUnit is the unit of systemd that makes the nightly backups.
type BackupUnit struct {
	Enabled bool `json:"enabled"` // its timer
	// Result is how its last run has ended, in the words of systemd, such as success or exit-code. It is "" before the first.
	Result string `json:"result,omitempty"`
	// Exit is the exit code of that run, or the name of a signal.
	Exit string `json:"exit,omitempty"`
}

// Failed reports whether the last run has failed.
func (u *BackupUnit) Failed() bool { return u != nil && u.Result != "" && u.Result != "success" }
