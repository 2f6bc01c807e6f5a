package inbox

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
)

func TestARepeatIsDroppedOnlyAfterItsOriginal(t *testing.T) {
	const whole, fetch, show = "whole", "fetch", "show"
	digest, encode := sha256.Sum256([]byte(whole)), base64.RawURLEncoding.EncodeToString
	repeat := fmt.Sprintf(`{"protected":%q}`, encode(fmt.Appendf(nil, `{"holdmail_repeats":%q}`, encode(digest[:]))))
	for name, tt := range map[string]struct{ steps, want []string }{
		"in one fetch":             {[]string{whole, repeat}, []string{whole}},
		"in two fetches":           {[]string{whole, fetch, repeat}, []string{whole}},
		"after it was shown":       {[]string{whole, fetch, show, repeat}, []string{whole}},
		"without the original":     {[]string{repeat}, []string{repeat}},
		"it suppresses no message": {[]string{repeat, fetch, show, whole}, []string{repeat, whole}},
	} {
		in := Inbox(t.TempDir())
		store := in.Store()
		var got []string
		for _, step := range append(tt.steps, fetch, show) {
			switch step {
			case fetch:
				check(t, store.Sync())
				store = in.Store()
			case show:
				check(t, in.ShowNew(t.Context(), func(e Entry) error {
					content, err := os.ReadFile(e.Path)
					got = append(got, string(content))
					return err
				}))
			default:
				check(t, store.Save(client.Message{Envelope: step}))
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: shown are %q, want %q", name, got, tt.want)
		}
	}
}
