package durable

import (
	"bytes"
	"fmt"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// The byte order marks of UTF-8 and UTF-16.
const (
	byteOrderMark    = "\ufeff"
	littleEndianMark = "\xff\xfe"
	bigEndianMark    = "\xfe\xff"
)

// DecodeText returns the text of a file as an editor may have saved it: in UTF-8, or in UTF-16 with a byte order mark, and
// with the line ends of any system. The lines of the result end in \n, and keep their numbers. Bytes that are not UTF-8
// stay as they are, because they are harmless in a comment, and may belong to a password.
func DecodeText(saved []byte) (string, error) {
	decoded, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), saved)
	if err != nil {
		return "", err
	}
	text := strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n").Replace(string(decoded))
	// Files that were joined have a mark at the start of each part.
	text = strings.ReplaceAll(strings.TrimLeft(text, byteOrderMark), "\n"+byteOrderMark, "\n")
	if err := checkText(saved, string(decoded), text); err != nil {
		return "", err
	}
	return text, nil
}

// checkText returns an error if the result of decoding is not text, or lacks a part of the file. The decoder of UTF-16
// never fails: it replaces what is invalid, and turns a line that echo has appended into other characters.
func checkText(saved []byte, decoded, text string) error {
	if before, _, found := strings.Cut(text, "\x00"); found {
		return fmt.Errorf("line %d has a zero byte, so the file is not text: save it as UTF-8", strings.Count(before, "\n")+1)
	}
	if !isUTF16(saved) {
		return nil
	}
	before, _, _ := strings.Cut(text, "\ufffd")
	again, err := encodeLike(string(saved), decoded)
	replaced := err != nil || again != string(saved) // the file itself may have the replacement character
	lostLineEnd := bytes.HasSuffix(saved, []byte("\n")) && !strings.HasSuffix(text, "\n")
	if replaced || lostLineEnd {
		return fmt.Errorf("line %d is not in UTF-16, unlike the start of the file: type it again, and save the file as UTF-8", strings.Count(before, "\n")+1)
	}
	return nil
}

// EncodeLike returns a decoded text with the encoding, the byte order mark and the line ends of the file that was saved.
func EncodeLike(saved, text string) (string, error) {
	if strings.Contains(strings.ReplaceAll(saved, "\x00", ""), "\r\n") {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	return encodeLike(saved, text)
}

// encodeLike is like EncodeLike, but changes no line end.
func encodeLike(saved, text string) (string, error) {
	switch {
	case strings.HasPrefix(saved, littleEndianMark):
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	case strings.HasPrefix(saved, bigEndianMark):
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(text)
	case strings.HasPrefix(saved, byteOrderMark):
		return byteOrderMark + text, nil // the encoder of UTF-8 would replace invalid bytes
	}
	return text, nil
}

// IsMarked reports whether a file that begins with start has a byte order mark. Three bytes are enough.
func IsMarked(start []byte) bool {
	return bytes.HasPrefix(start, []byte(byteOrderMark)) || isUTF16(start)
}

func isUTF16(start []byte) bool {
	return bytes.HasPrefix(start, []byte(littleEndianMark)) || bytes.HasPrefix(start, []byte(bigEndianMark))
}
