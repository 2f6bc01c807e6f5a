package sendcmd

import (
	"context"
	"io"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
)

// peekTimeout ends a look at a pipe, which Windows holds up while another process waits to read from the same handle.
const peekTimeout = time.Second

var peekPipe = windows.NewLazySystemDLL("kernel32.dll").NewProc("PeekNamedPipe")

// pipeHasData reports whether a pipe that is not a terminal has bytes.
func pipeHasData(pipe *os.File) bool {
	ctx, cancel := context.WithTimeout(context.Background(), peekTimeout)
	defer cancel()
	_, err := cli.AwaitInput(ctx, func() ([]byte, error) {
		var n uint32
		if !wallet.IsTerminal(pipe) {
			peekPipe.Call(pipe.Fd(), 0, 0, 0, uintptr(unsafe.Pointer(&n)), 0)
		}
		if n == 0 {
			return nil, io.EOF
		}
		return nil, nil
	})
	return err == nil
}

func isOwnPipe(*os.File) bool { return false }
