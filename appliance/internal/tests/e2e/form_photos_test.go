//go:build slow

package e2e

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
)

// grainy returns a picture that compresses as badly as a photo. Its halves have two colours.
func grainy(width, height int, left, right color.NRGBA) image.Image {
	picture, random := image.NewNRGBA(image.Rect(0, 0, width, height)), rand.New(rand.NewPCG(1, 1))
	for y := range height {
		for x := range width {
			c, grain := left, uint8(random.IntN(32))
			if x >= width/2 {
				c = right
			}
			picture.SetNRGBA(x, y, color.NRGBA{c.R + grain, c.G + grain, c.B + grain, c.A})
		}
	}
	return picture
}

var (
	skyBlue    = color.NRGBA{100, 160, 220, 255}
	grassGreen = color.NRGBA{50, 130, 40, 255}
)

// phonePhoto returns a JPEG that lies on its side, as a phone stores a portrait. Turned as its Exif says, the sky is on top.
func phonePhoto(t testing.TB, width, height int) []byte {
	t.Helper()
	const orientation6 = "\xff\xe1\x00\x22Exif\x00\x00MM\x00\x2a\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00\x00\x00\x00\x00"
	var out bytes.Buffer
	if err := jpeg.Encode(&out, grainy(width, height, skyBlue, grassGreen), &jpeg.Options{Quality: 90}); err != nil {
		t.Fatal(err)
	}
	return slices.Insert(out.Bytes(), 2, []byte(orientation6)...)
}

// wantCopy checks that a file is a JPEG of at most 500 kB, with these colours at its top left and its bottom left.
func wantCopy(t testing.TB, path string, top, bottom color.NRGBA) (size image.Point) {
	t.Helper()
	content, _ := os.ReadFile(path)
	picture, err := jpeg.Decode(bytes.NewReader(content))
	if err != nil || len(content) > 500_000 || !strings.HasSuffix(path, ".jpg") {
		t.Fatalf("%s has %d bytes, %v; want a JPEG of at most 500 kB", path, len(content), err)
	}
	size = picture.Bounds().Size()
	near := func(a, b uint8) bool { return max(a, b)-min(a, b) < 50 }
	for y, want := range map[int]color.NRGBA{size.Y / 4: top, size.Y * 3 / 4: bottom} {
		if got := color.NRGBAModel.Convert(picture.At(size.X/4, y)).(color.NRGBA); !near(got.R, want.R) || !near(got.G, want.G) || !near(got.B, want.B) {
			t.Errorf("row %d of %s has the colour %v, want %v", y, path, got, want)
		}
	}
	return size
}

func checkFormOriginals(t *testing.T, b *tab) {
	var transparent bytes.Buffer
	if err := png.Encode(&transparent, grainy(800, 800, color.NRGBA{}, skyBlue)); err != nil {
		t.Fatal(err)
	}
	s, photo, damaged := newFormSite(t), phonePhoto(t, 1600, 1200), damagedPhoto(600_000)
	b.write(t, s.link, "unasked", savedAs(t, "a.jpg", photo))
	b.sees(t, "form", "Make photos smaller")
	b.click(t, "#send", "Sent")
	wantContent(t, s.ann.reads(t, "unasked")[0].Attachments[0].Path, photo)

	b.write(t, s.link, "asked", savedAs(t, "a.jpg", photo), savedAs(t, "b.png", transparent.Bytes()), savedAs(t, "c.jpg", damaged))
	b.sees(t, "form", "Make photos smaller")
	b.click(t, "#shrink", "Left unchanged: c.jpg")
	if got := b.do(t, "evaluate", "Promise.all([...document.images].map((i) => i.decode().then(() => i.naturalWidth)))"); got != "1200,800" {
		t.Errorf("the page shows pictures of the widths %s, want both copies with all their pixels", got)
	}
	b.wantUntranslated(t, "Remove a.jpg,Use the original a.jpg,Remove b.jpg,Use the original b.png,Remove c.jpg")
	b.click(t, "#attachments img + button") // the original of a.jpg
	b.click(t, "#send", "Sent")
	got, white := s.ann.reads(t, "asked")[0].Attachments, color.NRGBA{255, 255, 255, 255}
	wantContent(t, got[0].Path, photo)
	wantCopy(t, got[1].Path, white, white)
	wantContent(t, got[2].Path, damaged)
}

// Firefox falsifies the canvas as Tor Browser does. In Chromium, the test does that.
func TestTheFormOffersNoCopyFromAFalsifiedCanvas(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		s, photo, b := newFormSite(t), phonePhoto(t, 1600, 1200), openTab(t, nil, browser, "privacy.resistFingerprinting")
		b.write(t, s.link, "look")
		if browser == "chromium" {
			b.do(t, "evaluate", `{
				const { toBlob } = HTMLCanvasElement.prototype;
				HTMLCanvasElement.prototype.toBlob = function (...args) { this.getContext('2d').clearRect(0, 0, 4, 9999); toBlob.apply(this, args); };
			}`)
		}
		b.do(t, "choose", savedAs(t, "a.jpg", photo), savedAs(t, "b.jpg", noiseOf(3_500_000)))
		b.sees(t, "#size", "screenshot")
		b.click(t, "#attachments li + li button")
		if offer := b.text(t, "#shrink"); offer != "" {
			t.Errorf("the page offers %q", offer)
		}
		b.click(t, "#send", "Sent")
		wantContent(t, s.ann.reads(t, "look")[0].Attachments[0].Path, photo)
	})
}
