package inboxcmd

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

func TestAVideoIsKnownByItsBytes(t *testing.T) {
	for _, tt := range []struct{ name, content, want string }{
		{"IMG_1.MOV", "\x00\x00\x00\x14ftypqt  \x00\x00\x00\x00qt  ", "video/mp4"},
		{"clip", "\x00\x00\x00\x10ftypmp42\x00\x00\x00\x00", "video/mp4"},
		{"clip.webm", "\x1a\x45\xdf\xa3", "video/webm"},
		{"IMG_2.HEIC", "\x00\x00\x00\x10ftypheic\x00\x00\x00\x00", ""},
		{"page.mp4", "<html><script>", ""},
	} {
		want(t, tt.name, fileOf(opening.Attachment{Name: tt.name, MediaType: "video/mp4", Content: []byte(tt.content)}).Video, tt.want)
	}
}
