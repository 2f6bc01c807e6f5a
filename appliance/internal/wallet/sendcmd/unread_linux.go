package sendcmd

import "golang.org/x/sys/unix"

const askUnread = unix.TIOCINQ
