package pickup

import (
	"errors"
	"io/fs"
)

const (
	historyFile = ".fetched"
	maxHistory  = 100_000 // envelopes
)

// History has the digests of the envelopes that were saved in a folder and acknowledged. Another
// relay may get its copy of a message much later, when the file has been read and deleted. A nil
// History stays empty.
type History struct {
	folder *Folder
	known  map[digest]bool
}

// History reads the history of the folder. If it is long, the older half is forgotten.
func (f *Folder) History() (*History, error) {
	data, err := f.root.ReadFile(historyFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	whole := data[:len(data)/len(digest{})*len(digest{})] // a full disk may have cut the last one
	if n := len(whole) / len(digest{}); n > maxHistory {
		whole = whole[(n-maxHistory/2)*len(digest{}):]
	}
	if len(whole) < len(data) {
		if err := f.write(historyFile, string(whole)); err != nil {
			return nil, err
		}
	}
	h := &History{folder: f, known: make(map[digest]bool, len(whole)/len(digest{}))}
	for ; len(whole) > 0; whole = whole[len(digest{}):] {
		h.known[digest(whole[:len(digest{})])] = true
	}
	return h, nil
}

func (h *History) has(d digest) bool { return h != nil && h.known[d] }

// add adds digests to the file. Once it returns nil they survive a crash.
func (h *History) add(digests []digest) error {
	if h == nil || len(digests) == 0 {
		return nil
	}
	var data []byte
	for _, d := range digests {
		data = append(data, d[:]...)
	}
	return h.folder.appendTo(historyFile, data)
}
