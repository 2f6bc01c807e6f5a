package neterr

import "golang.org/x/sys/windows"

// Asynchronous I/O may report a Win32 error instead of the Winsock error.
var (
	refusedErrors = []error{windows.WSAECONNREFUSED, windows.ERROR_CONNECTION_REFUSED}
	resetErrors   = []error{windows.WSAECONNRESET, windows.WSAECONNABORTED, windows.ERROR_NETNAME_DELETED, windows.ERROR_CONNECTION_ABORTED}
	offlineErrors = []error{windows.WSAENETUNREACH, windows.ERROR_NETWORK_UNREACHABLE}
)
