package durable

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"unicode/utf16"
)

// DecodeText returns the text of a file as an editor may have saved it: in UTF-8 or UTF-16, with a byte order mark or
// without one, and with the line ends of any system. The lines of the result end in \n, and keep their numbers. Bytes
// that are not UTF-8 stay as they are, because they are harmless in a comment.
func DecodeText(saved []byte) (string, error) {
	text := string(saved)
	if order := utf16Order(saved); order != nil {
		if len(saved)%2 != 0 {
			return "", errors.New("it begins as UTF-16 and goes on as something else: save it as UTF-8")
		}
		units := make([]uint16, len(saved)/2)
		for i := range units {
			units[i] = order.Uint16(saved[2*i:])
		}
		text = string(utf16.Decode(units))
	}
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	// Files that were joined have a mark at the start of each part.
	text = strings.ReplaceAll(strings.TrimLeft(text, byteOrderMark), "\n"+byteOrderMark, "\n")
	if before, _, found := strings.Cut(text, "\x00"); found {
		return "", fmt.Errorf("line %d has a zero byte, so it is not text in UTF-8 or UTF-16: save it as UTF-8", strings.Count(before, "\n")+1)
	}
	return text, nil
}

const byteOrderMark = "\ufeff"

// utf16Order returns the byte order of a file in UTF-16, or nil for any other file. Without a byte order mark, the first
// character must be ASCII.
func utf16Order(saved []byte) binary.ByteOrder {
	switch {
	case len(saved) < 2:
		return nil
	case bytes.HasPrefix(saved, []byte{0xff, 0xfe}), saved[0] != 0 && saved[1] == 0:
		return binary.LittleEndian
	case bytes.HasPrefix(saved, []byte{0xfe, 0xff}), saved[0] == 0 && saved[1] != 0:
		return binary.BigEndian
	}
	return nil
}
