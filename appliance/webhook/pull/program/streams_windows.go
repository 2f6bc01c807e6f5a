package program

import (
	"crypto/rand"
	"os"
	"unsafe"

	"golang.org/x/sys/windows"
)

var peekPipe = windows.NewLazySystemDLL("kernel32.dll").NewProc("PeekNamedPipe")

// newOutputPipe is os.Pipe with deadlines for reading, which only a named pipe can have. The pipe accepts one writer, so
// the call fails if another process connects first.
func newOutputPipe() (ours, theirs *os.File, err error) {
	const buffer = 64 << 10
	path := `\\.\pipe\holdmail-` + rand.Text()
	name := windows.StringToUTF16Ptr(path)
	reader, err := windows.CreateNamedPipe(name, windows.PIPE_ACCESS_INBOUND|windows.FILE_FLAG_OVERLAPPED|windows.FILE_FLAG_FIRST_PIPE_INSTANCE,
		windows.PIPE_TYPE_BYTE|windows.PIPE_REJECT_REMOTE_CLIENTS, 1, buffer, buffer, 0, nil)
	if err != nil {
		return nil, nil, os.NewSyscallError("CreateNamedPipe", err)
	}
	writer, err := windows.CreateFile(name, windows.GENERIC_WRITE|windows.FILE_READ_ATTRIBUTES, 0, nil, windows.OPEN_EXISTING, 0, 0)
	if err != nil {
		_ = windows.CloseHandle(reader) // it was not used
		return nil, nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(reader), path), os.NewFile(uintptr(writer), path), nil
}

func unreadBytes(pipe *os.File) int {
	var n uint32
	if raw, err := pipe.SyscallConn(); err == nil { // Fd would take the pipe from Go's poller
		_ = raw.Control(func(handle uintptr) { _, _, _ = peekPipe.Call(handle, 0, 0, 0, uintptr(unsafe.Pointer(&n)), 0) })
	}
	return int(n)
}

// startDrain does nothing. When this process has ended, the writes of a left-over process fail, but no signal ends it.
func (s *streams) startDrain() (release func()) { return func() {} }
