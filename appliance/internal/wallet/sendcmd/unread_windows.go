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

const peekInterval = 20 * time.Millisecond

var peekPipe = windows.NewLazySystemDLL("kernel32.dll").NewProc("PeekNamedPipe")

// pipeHasData reports whether a pipe that is not a terminal has bytes, or gets some within a time and before it is closed.
func pipeHasData(pipe *os.File, patience time.Duration) bool {
	end := time.Now().Add(patience)
	ctx, cancel := context.WithDeadline(context.Background(), end.Add(peekTimeout))
	defer cancel()
	_, err := cli.AwaitInput(ctx, func() ([]byte, error) {
		for ; !wallet.IsTerminal(pipe); time.Sleep(peekInterval) {
			var n uint32
			isOpen, _, _ := peekPipe.Call(pipe.Fd(), 0, 0, 0, uintptr(unsafe.Pointer(&n)), 0)
			if n > 0 {
				return nil, nil
			}
			if isOpen == 0 || time.Now().After(end) {
				break
			}
		}
		return nil, io.EOF
	})
	return err == nil
}
