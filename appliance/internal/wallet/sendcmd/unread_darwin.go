package sendcmd

const askUnread = 0x4004667f // FIONREAD of sys/filio.h: _IOR('f', 127, int)
