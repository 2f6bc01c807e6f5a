// Package backupcmd has the commands that copy and verify the mail of a relay: backup, restore, check, salvage, migrate
// and setup --backups.
//
// It does not know the format of a whole backup, which is in package wholebackup.
package backupcmd
