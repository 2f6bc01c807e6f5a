package sendcmd

import "os"

const askUnread = 0x4004667f // FIONREAD of sys/filio.h: _IOR('f', 127, int)

func isOwnPipe(*os.File) bool { return false }
