package receiving

import (
	"testing"
)

func TestWhatRelease13HasLeftInRepeatsIsShown(t *testing.T) {
	r := newReader(t)
	shown := r.text("shown")
	r.save(shown)
	r.wantTexts(t, "", "shown")
	parts, file := r.upload()
	r.save(parts...)
	for _, envelope := range []string{shown, r.letterWith(file)} {
		r.put("repeats/"+r.idOf(envelope), []byte(envelope))
	}
	r.wantFiles(t, "", "#2 "+scan)
	r.wantNames(t, "repeats", 0)
}
