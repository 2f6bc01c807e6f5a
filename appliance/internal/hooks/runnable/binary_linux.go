package runnable

import (
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"runtime"
	"strings"
)

// The few fields that matter here are read by hand, because debug/elf would bring DWARF and zstd into every relay.

// family returns the processors that an ELF machine number stands for, or "". A 64-bit one may run 32-bit programs.
func family(machine uint16) string {
	return map[uint16]string{3: "x86", 62: "x86", 40: "ARM", 183: "ARM", 8: "MIPS", 20: "PowerPC", 21: "PowerPC", 22: "s390", 243: "RISC-V", 258: "LoongArch"}[machine]
}

func ownFamily() string {
	return map[string]string{"386": "x86", "amd64": "x86", "arm": "ARM", "arm64": "ARM", "riscv64": "RISC-V"}[runtime.GOARCH]
}

// checkBinary checks that a file is in the format ELF, and its processor and its loader.
func checkBinary(path string, file io.ReaderAt, head []byte) error {
	const install = "install a build for this computer"
	if !strings.HasPrefix(string(head), elfMagic) {
		return problem("install a build for Linux, or save the script as UTF-8", "%s is neither a Linux binary nor a script with #!", path)
	}
	if len(head) < 64 {
		return problem(install, "%s is a binary that is cut off", path)
	}
	e := elf{file: file, head: head, order: binary.LittleEndian, wide: head[4] == 2}
	if head[5] == 2 {
		e.order = binary.BigEndian
	}
	if own := ownFamily(); own != "" && family(e.order.Uint16(head[18:])) != own {
		return problem(install, "%s is a binary for another processor than this computer's %s", path, runtime.GOARCH)
	}
	if kind := e.order.Uint16(head[16:]); kind != 2 && kind != 3 { // ET_EXEC, ET_DYN
		return problem(install, "%s is an object file or a core dump, and not a program", path)
	}
	loader, err := e.loader()
	if errors.Is(err, io.EOF) {
		return problem(install, "%s is a binary that is cut off", path)
	}
	if err != nil || loader == "" {
		return err
	}
	if _, err := os.Stat(loader); errors.Is(err, fs.ErrNotExist) {
		return problem(install+", or that loader", "%s needs the loader %q, which is missing", path, loader)
	}
	return nil
}

type elf struct {
	file  io.ReaderAt
	head  []byte
	order binary.ByteOrder
	wide  bool // 64 bits
}

// word returns an offset or a size, which is at one place in a 32-bit file and at another in a 64-bit file.
func (e elf) word(b []byte, at32, at64 int) int64 {
	if e.wide {
		return int64(e.order.Uint64(b[at64:]) &^ (1 << 63))
	}
	return int64(e.order.Uint32(b[at32:]))
}

// loader returns the path in the segment PT_INTERP, or "" for a static binary.
func (e elf) loader() (string, error) {
	size, count := 32, e.order.Uint16(e.head[44:])
	if e.wide {
		size, count = 56, e.order.Uint16(e.head[56:])
	}
	segment := make([]byte, size)
	for i := range int64(count) {
		if _, err := e.file.ReadAt(segment, e.word(e.head, 28, 32)+i*int64(size)); err != nil {
			return "", err
		}
		if e.order.Uint32(segment) == 3 {
			path := make([]byte, min(e.word(segment, 16, 32), 4096))
			_, err := e.file.ReadAt(path, e.word(segment, 4, 8))
			loader, _, _ := strings.Cut(string(path), "\x00")
			return loader, err
		}
	}
	return "", nil
}
