package statuspage

import (
	"fmt"
	"image/color"
	"strings"

	"github.com/boombuler/barcode/qr"
)

// qrCode is a QR code as a path of an SVG image, with one unit for each module.
type qrCode struct {
	Size int    `json:"size"` // width and height, without a border
	Path string `json:"path"`
}

// encodeQR returns the QR code of text, or nil if text is empty or too long.
func encodeQR(text string) *qrCode {
	code, err := qr.Encode(text, qr.M, qr.Auto)
	if text == "" || err != nil {
		return nil
	}
	size := code.Bounds().Dx()
	var path strings.Builder
	for y := range size {
		for x := range size {
			if code.At(x, y) == color.Black {
				fmt.Fprintf(&path, "M%d,%dh1v1h-1z", x, y)
			}
		}
	}
	return &qrCode{size, path.String()}
}
