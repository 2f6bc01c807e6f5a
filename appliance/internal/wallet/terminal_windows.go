package wallet

import (
	"os"
	"unsafe"

	"golang.org/x/sys/windows"
)

// pipeName returns the name of a named pipe, and "" for another file.
func pipeName(f *os.File) string {
	handle := windows.Handle(f.Fd())
	if kind, err := windows.GetFileType(handle); err != nil || kind != windows.FILE_TYPE_PIPE {
		return ""
	}
	var name struct { // FILE_NAME_INFO
		bytes uint32
		text  [windows.MAX_PATH]uint16
	}
	if windows.GetFileInformationByHandleEx(handle, windows.FileNameInfo, (*byte)(unsafe.Pointer(&name)), uint32(unsafe.Sizeof(name))) != nil {
		return ""
	}
	return windows.UTF16ToString(name.text[:min(name.bytes/2, windows.MAX_PATH)])
}
