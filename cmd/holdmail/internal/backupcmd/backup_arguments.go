package backupcmd

import (
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/lazy"
)

var publicKeyForm = lazy.Regexp(`^age1[a-z0-9]{58,}$`)

// warnOfKeyAsFile warns if the name of a backup is an age public key, as after --recipient KEY KEY.
func warnOfKeyAsFile(file string) {
	if publicKeyForm().MatchString(file) {
		cli.Warn("%.70s is a public key, but is taken as the name of the backup; to encrypt for several keys, write --recipient KEY --recipient KEY", file)
	}
}
