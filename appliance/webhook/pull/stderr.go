package pull

import (
	"sync"
	"unicode/utf8"
)

// maxStderr is how many bytes of a program's standard error the log keeps.
const maxStderr = 4 << 10

// tail is a writer that keeps the last maxStderr bytes.
type tail struct {
	mu   sync.Mutex // guards the rest; a process that a program leaves behind may write later
	last []byte
	cut  bool
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cut = t.cut || len(t.last)+len(b) > maxStderr
	t.last = append(t.last, b[max(0, len(b)-maxStderr):]...)
	t.last = t.last[max(0, len(t.last)-maxStderr):]
	return len(b), nil
}

// String returns the bytes, without the rest of a character that was cut.
func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	start := 0
	for t.cut && start < utf8.UTFMax-1 && !utf8.RuneStart(t.last[start]) {
		start++
	}
	return string(t.last[start:])
}
