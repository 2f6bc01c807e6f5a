package unbase64

import (
	"bytes"
	"encoding/base64"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func noiseInBase64(size int) []byte {
	noise := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(noise)
	return base64.RawURLEncoding.AppendEncode(nil, noise)
}

func wantRestored(t *testing.T, text, coded []byte) {
	t.Helper()
	got, err := io.ReadAll(NewReader(bytes.NewReader(coded)))
	if err != nil || !bytes.Equal(got, text) || int64(len(text)) > MaxText(int64(len(coded))) {
		t.Fatalf("%.200q comes back as %.200q, %v, from %d bytes", text, got, err, len(coded))
	}
}

func TestAnEnvelopeTakesTheBytesOfItsCiphertext(t *testing.T) {
	const size = 512 << 10
	text := slices.Concat([]byte(`{"ciphertext":"`), noiseInBase64(size), []byte(`"}`))
	coded := Append(nil, text)
	if wantRestored(t, text, coded); len(coded) > size+200 {
		t.Errorf("got %d bytes, want at most %d", len(coded), size+200)
	}
}

func TestEachByteComesBackAtEachPlace(t *testing.T) {
	for b := range 256 {
		for place := range 200 {
			text := noiseInBase64(150)
			text[place] = byte(b)
			wantRestored(t, text, Append(nil, text))
		}
	}
}

func TestTheFormat(t *testing.T) {
	for coded, want := range map[string]string{"": "", "\x00\x04{\"\x00\x07\xfb\xff\xbf\x00\x02}": `{"-_-_}`} {
		if err := iotest.TestReader(NewReader(strings.NewReader(coded)), []byte(want)); err != nil {
			t.Error(err)
		}
	}
	for _, coded := range []string{"\x00", "\x00\x00", "\x00\x01", "\x00\x02", "\x00\x04a", "\x00\x05ab", "\x60\x02" + strings.Repeat("a", maxFrame+1)} {
		if _, err := io.ReadAll(NewReader(strings.NewReader(coded))); err == nil {
			t.Errorf("%.20q is taken", coded)
		}
	}
}

func FuzzAppend(f *testing.F) {
	f.Add([]byte("\r\n==+/"), uint16(100), uint16(20_000))
	f.Fuzz(func(t *testing.T, other []byte, before, after uint16) {
		text := slices.Concat(noiseInBase64(int(before)), other, noiseInBase64(int(after)), other)
		cut := int(after) % (len(text) + 1)
		wantRestored(t, text, Append(Append(nil, text[:cut]), text[cut:]))
	})
}
