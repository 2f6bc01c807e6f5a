//go:build slow

package e2e

import (
	"bytes"
	"image"
	"image/jpeg"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// locatedPhoto returns a JPEG with a latitude in its Exif, and the same without.
func locatedPhoto(t testing.TB) (located, plain []byte) {
	t.Helper()
	const (
		start = "\xff\xe1\x00\x4cExif\x00\x00MM\x00*\x00\x00\x00\x08"
		gps   = "\x00\x01\x88\x25\x00\x04\x00\x00\x00\x01\x00\x00\x00\x1a\x00\x00\x00\x00" +
			"\x00\x01\x00\x02\x00\x05\x00\x00\x00\x03\x00\x00\x00\x2c\x00\x00\x00\x00" + "degrees.minutes.seconds."
	)
	var out bytes.Buffer
	if err := jpeg.Encode(&out, image.NewGray(image.Rect(0, 0, 160, 90)), nil); err != nil {
		t.Fatal(err)
	}
	with := func(exif string) []byte { return slices.Concat(out.Bytes()[:2], []byte(exif), out.Bytes()[2:]) }
	return with(start + gps), with(start + strings.Repeat("\x00", len(gps)))
}

func box(kind string, body []byte) []byte {
	n := 8 + len(body)
	return slices.Concat([]byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)}, []byte(kind), body)
}

func movieOf(frames, index []byte) []byte {
	return slices.Concat(box("ftyp", []byte("isom")), box("mdat", frames), box("moov", index))
}

// locatedVideo returns an MP4 with a position in an old index and after its frames, and the same without.
func locatedVideo(frameBytes int) (located, plain []byte) {
	const position = "\x00\x12\x15\xc7+52.5200+013.4050/"
	with := func(old, metadata []byte) []byte {
		return movieOf(slices.Concat(old, bytes.Repeat([]byte{7}, frameBytes-len(old))), metadata)
	}
	metadata := box("udta", box("\xa9xyz", []byte(position)))
	return with(box("hoov", metadata), metadata), with(box("free", make([]byte, len(metadata))), box("free", make([]byte, len(metadata)-8)))
}

func TestOnlyAnAnonymousMessageLosesItsPositions(t *testing.T) {
	t.Parallel()
	s := newFormSite(t, roomOfTheGuide()...)
	ben, to := newPenPal(t).at(t, s.url), string(s.ann.DID)
	photo, plainPhoto := locatedPhoto(t)
	video, plainVideo := locatedVideo(17_000_000) // too large for the memory
	gif := []byte("GIF89a")
	photoPath, videoPath, gifPath := savedAs(t, "photo", photo), savedAs(t, "video", video), savedAs(t, "joke", gif)

	if said := ben.says(t, 0, []string{"send", to, "named", "--attach", photoPath, "--attach", gifPath}); strings.Contains(said, "position") {
		t.Errorf("a named send says %q", said)
	}
	s.ann.readsFiles(t, "named", photo, gif)
	s.ann.says(t, 0, []string{"reply", "1", "answer", "--anonymous", "--attach", photoPath}, "position was removed")
	ben.readsFiles(t, "answer", plainPhoto)

	ben.says(t, 0, []string{"send", to, "large", "--anonymous", "--attach", photoPath, "--attach", videoPath},
		`removed from "photo"`, `removed from "video"`)
	s.ann.readsFiles(t, "large", plainPhoto, plainVideo)

	for name, path := range map[string]string{
		`"joke"`:             gifPath,
		`"long.avi"`:         savedAs(t, "long.avi", make([]byte, 17_000_000)),
		`"trip/b/a.jpg.xmp"`: folderWith(t, "trip", map[string][]byte{"b/a.jpg": photo, "b/a.jpg.xmp": []byte("52,31N")}),
	} {
		ben.says(t, 1, []string{"send", to, "refused", "--anonymous", "--attach", photoPath, "--attach", path}, name, "metadata cannot be removed", "leave it out")
	}
	s.ann.reads(t, "")

	repeated := []string{"send", to, "once", "--anonymous", "--attach", photoPath, "--retry", "0"}
	s.lasting(func(w http.ResponseWriter, r *http.Request) {
		s.passOn(httptest.NewRecorder(), r)
		w.WriteHeader(http.StatusGatewayTimeout)
	})
	ben.says(t, 75, repeated)
	s.lasting(nil)
	ben.says(t, 0, repeated)
	s.ann.readsFiles(t, "once", plainPhoto)
	wantContent(t, photoPath, photo)
	wantContent(t, videoPath, video)
}
