package statuspage

import (
	"fmt"
	"image"
	"image/draw"
	"strings"
	"testing"

	qr "github.com/piglig/go-qr"
)

func TestQRCodeCanBeReadFromThePage(t *testing.T) {
	want := "http://pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion/didcomm"
	if got, err := qr.Decode(photo(t, encodeQR(want))); got != want || err != nil {
		t.Errorf("read %q, %v; want %q", got, err, want)
	}
}

func TestEmptyAndLongTextsHaveNoQRCode(t *testing.T) {
	for _, text := range []string{"", strings.Repeat("x", 3000)} {
		if got := encodeQR(text); got != nil {
			t.Errorf("%d bytes: got a code of size %d, want nil", len(text), got.Size)
		}
	}
}

// photo returns a picture of a code on a white page.
func photo(t testing.TB, code *qrCode) image.Image {
	t.Helper()
	const scale, border = 4, 4 // pixels of a module, and modules
	picture := image.NewGray(image.Rect(0, 0, scale*(code.Size+2*border), scale*(code.Size+2*border)))
	draw.Draw(picture, picture.Bounds(), image.White, image.Point{}, draw.Src)
	for square := range strings.SplitSeq(strings.TrimSuffix(code.Path, "z"), "z") {
		var x, y int
		if _, err := fmt.Sscanf(square, "M%d,%dh1v1h-1", &x, &y); err != nil {
			t.Fatalf("%q: %v", square, err)
		}
		draw.Draw(picture, image.Rect(0, 0, scale, scale).Add(image.Pt(x+border, y+border).Mul(scale)), image.Black, image.Point{}, draw.Src)
	}
	return picture
}
