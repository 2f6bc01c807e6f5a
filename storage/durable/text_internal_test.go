package durable

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

func inUTF16(order binary.AppendByteOrder, text string) string {
	var saved []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		saved = order.AppendUint16(saved, unit)
	}
	return string(saved)
}

func TestDecodeTextReadsAllWaysToSave(t *testing.T) {
	for _, want := range []string{"a", "one\n\n# zwölf 🙂 漢字\nlast", "one\ntwo\n", "# 漢字漢字\n", "# M\ufffdller\n", "上\n😊\n", strings.Repeat("漢🙂\n", 5000)} {
		for _, end := range []string{"\n", "\r\n", "\r", "\r\r\n"} {
			for _, mark := range []string{"", byteOrderMark, byteOrderMark + byteOrderMark} {
				text := mark + strings.ReplaceAll(want, "\n", end)
				for i, saved := range []string{text, inUTF16(binary.LittleEndian, byteOrderMark+text), inUTF16(binary.BigEndian, byteOrderMark+text)} {
					if got, err := DecodeText([]byte(saved)); got != want || err != nil {
						t.Errorf("DecodeText(%q) = %q, %v; want %q", saved, got, err, want)
					}
					if got, want := IsMarked([]byte(saved)), i > 0 || mark != ""; got != want {
						t.Errorf("IsMarked(%q) = %v", saved, got)
					}
				}
			}
		}
	}
	for saved, want := range map[string]string{"": "", "\xff\xfe": "", "\ufeffgr\xfcn\ufffd": "gr\xfcn\ufffd", "# M\xfcller\n": "# M\xfcller\n", "\ufeffa\r\n\ufeffb\r\n": "a\nb\n"} {
		if got, err := DecodeText([]byte(saved)); got != want || err != nil {
			t.Errorf("DecodeText(%q) = %q, %v; want %q", saved, got, err, want)
		}
	}
}

func TestDecodeTextNamesWhatItCannotRead(t *testing.T) {
	little, big := inUTF16(binary.LittleEndian, "\ufeffa\r\n# b"), inUTF16(binary.BigEndian, "\ufeffa\n# b")
	for saved, want := range map[string]string{
		little + "odd line\n": "line 2 is not in UTF-16", little + "even line\n": "line 2 is not in UTF-16",
		big + "even line\n": "line 2 is not in UTF-16", little[:len(little)-1]: "line 2 is not in UTF-16",
		"\xff\xfe\x00\xd8a\x00\n\x00": "line 1 is not in UTF-16", little[2:]: "line 1 has a zero byte", big[2:]: "line 1 has a zero byte",
		"a\nb\n" + little: "line 3 has a zero byte", "\xff\xfe\x00\x00a\x00\x00\x00": "line 1 has a zero byte",
	} {
		if got, err := DecodeText([]byte(saved)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("DecodeText(%q) = %q, %v; want %q", saved, got, err, want)
		}
	}
}

func TestEncodeLikeRestoresEachByte(t *testing.T) {
	for _, saved := range []string{
		"", "gr\xfcn\n", "\ufeffgr\xfcn\r\n", "\xff\xfe", inUTF16(binary.LittleEndian, "\ufeffü🙂\r\n"), inUTF16(binary.BigEndian, "\ufeffü🙂\n"),
	} {
		text, err := DecodeText([]byte(saved))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := EncodeLike(saved, text); got != saved || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, saved)
		}
	}
}

func TestReadTextNamesTheLineAtItsLimit(t *testing.T) {
	if got, err := ReadText(strings.NewReader("a\r\nbcd"), 6); got != "a\nbcd" || err != nil {
		t.Errorf("at the limit: %q, %v", got, err)
	}
	if _, err := ReadText(strings.NewReader("a\r\nbcde"), 6); err == nil || !strings.HasPrefix(err.Error(), "line 2: the text is too long") {
		t.Errorf("above the limit: %v", err)
	}
}

func TestEachEntry(t *testing.T) {
	var got []string
	err := EachEntry("# a\n\n  b c\t# d # e\nhttp://f/#g\u00a0#h\n#"+strings.Repeat("i", 2*maxEntry)+"\nstop\nj", func(number int, entry string) error {
		if got = append(got, fmt.Sprint(number, " ", entry)); entry == "stop" {
			return errors.New("wrong")
		}
		return nil
	})
	if want := []string{"3 b c", "4 http://f/#g", "6 stop"}; !slices.Equal(got, want) || fmt.Sprint(err) != "line 6: wrong" {
		t.Errorf("got %q, %v; want %q and an error in line 6", got, err, want)
	}
	if err := EachEntry("\n"+strings.Repeat("a", maxEntry+1), nil); !strings.HasPrefix(fmt.Sprint(err), "line 2: the line is too long") {
		t.Errorf("a long line: %v", err)
	}
	if got, want := ReplaceEntry("\ta#b  # c\n", "d"), "\td  # c\n"; got != want {
		t.Errorf("ReplaceEntry = %q, want %q", got, want)
	}
}

func TestCheckJSON(t *testing.T) {
	for text, want := range map[string]string{
		"{}\n": "<nil>", "": "line 1: it is not complete", "{\n\"a\":\n1": "line 3: it is not complete",
		"{\n\"d\": secret\n}": "line 2: the syntax is wrong", "\n" + strings.Repeat("[", 20_000): "line 2: it is nested too deeply",
	} {
		if got := fmt.Sprint(CheckJSON([]byte(text))); got != want {
			t.Errorf("CheckJSON(%.20q) = %s, want %s", text, got, want)
		}
	}
}
