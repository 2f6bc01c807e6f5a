package inbox

import (
	"cmp"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/storage/durable"
)

// closeSetsTime is true because Windows may set the time of a write as late as when the file is closed.
const closeSetsTime = true

func lastUsed(file fs.FileInfo) time.Time {
	return time.Unix(0, file.Sys().(*syscall.Win32FileAttributeData).CreationTime.Nanoseconds())
}

func allowedStem(stem, extension string) string { return windowsStem(stem, extension) }

// markDownload writes the stream that says that a file is from the Internet, which is zone 3.
func markDownload(f *os.File) error {
	stream, err := durable.OpenFile(f.Name()+":Zone.Identifier", os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = stream.WriteString("[ZoneTransfer]\r\nZoneId=3\r\n")
	return cmp.Or(err, stream.Sync(), stream.Close())
}

// setModified sets the time through the handle that has written the file, so that closing it sets no other.
func setModified(f *os.File, t time.Time) error {
	return syscall.SetFileTime(syscall.Handle(f.Fd()), nil, nil, new(syscall.NsecToFiletime(t.UnixNano())))
}

func wholeDiskSync(*os.File) func() error { return nil }

func syncOneOfMany(f *os.File) error { return f.Sync() }
