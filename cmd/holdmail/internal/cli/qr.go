package cli

import (
	"image/color"
	"strings"

	"github.com/boombuler/barcode/qr"
)

// margin is the width of the light border that a QR code needs, in modules.
const margin = 4

// DrawQR returns the QR code of text for a dark terminal. Each line has two rows of
// modules.
func DrawQR(text string) (string, error) {
	code, err := qr.Encode(text, qr.L, qr.Auto)
	if err != nil {
		return "", err
	}
	size := code.Bounds().Dx()
	light := func(x, y int) bool {
		inside := x >= 0 && y >= 0 && x < size && y < size
		return !inside || code.At(x, y) != color.Black
	}
	var b strings.Builder
	for y := -margin; y < size+margin; y += 2 {
		for x := -margin; x < size+margin; x++ {
			b.WriteRune(half(light(x, y), light(x, y+1)))
		}
		b.WriteByte('\n')
	}
	return b.String(), nil
}

// half returns the character with the given upper and lower halves lit.
func half(upper, lower bool) rune {
	switch {
	case upper && lower:
		return '█'
	case upper:
		return '▀'
	case lower:
		return '▄'
	default:
		return ' '
	}
}
