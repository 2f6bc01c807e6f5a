package inboxcmd

import (
	"archive/zip"
	"cmp"
	"compress/flate"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

// maxPictureBytes is the size up to which the page shows a picture that has come in parts.
const maxPictureBytes = 16 << 20

// pictureName matches the name of a file that its reader expects to see as a picture.
var pictureName = lazy.Regexp(`(?i)\.(avif|bmp|dng|gif|hei[cf]|jpe?g|jxl|png|svg|tiff?|webp)$`)

// videoName is like pictureName for a video.
var videoName = lazy.Regexp(`(?i)\.(3gp|m4v|mkv|mov|mp4|webm)$`)

// file is an attachment.
type file struct {
	Name    string `json:"name"`
	SaveAs  string `json:"saveAs"`
	Bytes   int64  `json:"bytes"`
	Picture string `json:"picture"` // the media type that its bytes have, if the page may show it
	Video   string `json:"video"`   // likewise, if the page may play it
	Unshown string `json:"unshown"` // why a picture is not shown
	Problem string `json:"problem"` // why there is no download
}

func fileOf(a opening.Attachment) file {
	f := file{SaveAs: inbox.HarmlessName(a.Name), Bytes: a.Bytes, Problem: problemOf(a)}
	f.Name = cmp.Or(line(a.Name, maxFileName), f.SaveAs)
	start, unshown := a.Content, "the page shows only JPEG, PNG, GIF and WebP"
	isLarge := a.Parts != nil && a.Bytes > maxPictureBytes
	if isLarge {
		unshown = "it is larger than 16 MiB"
	}
	if a.Parts != nil && (!isLarge || videoName().MatchString(f.SaveAs)) {
		var err error
		if start, err = a.Parts.Open(0); err != nil {
			f.Problem = displayname.Line(err.Error())
		}
	}
	isISOMedia := len(start) >= 8 && string(start[4:8]) == "ftyp" // the detection misses the brands of many phones
	switch mediaType := http.DetectContentType(start); {
	case !isLarge && slices.Contains([]string{"image/jpeg", "image/png", "image/gif", "image/webp"}, mediaType):
		f.Picture = mediaType
	case isISOMedia && videoName().MatchString(f.SaveAs):
		f.Video = "video/mp4"
	case mediaType == "video/webm":
		f.Video = mediaType
	case strings.HasPrefix(a.MediaType, "image/") || pictureName().MatchString(f.SaveAs):
		f.Unshown = unshown
	case mediaType == "video/mp4":
		f.Video = mediaType
	}
	return f
}

// problemOf says why an attachment has no content, or returns "".
func problemOf(a opening.Attachment) string {
	if a.Content == nil && len(a.Links) > 0 {
		return "it is a link, which is not fetched: " + displayname.Line(a.Links[0])
	}
	return a.Error
}

// attachments are the files of one message, which the page asks for one by one.
type attachments struct {
	id    string
	files []opening.Attachment
}

type fileQuery struct {
	ID    string `json:"id"`
	Index uint   `json:"index"`
}

func (s *server) file(q fileQuery) (opening.Attachment, error) {
	files, err := s.files(filesQuery{q.ID, []uint{q.Index}})
	if err != nil {
		return opening.Attachment{}, err
	}
	return files[0], nil
}

// filesQuery names the files, so that a ZIP leaves out exactly those that the page has called incomplete.
type filesQuery struct {
	ID      string `json:"id"`
	Indexes []uint `json:"indexes"`
}

func (s *server) files(q filesQuery) (chosen []opening.Attachment, err error) {
	last := s.lastFiles.Load()
	if last == nil || last.id != q.ID {
		_, l, err := s.open(q.ID)
		if err := cmp.Or(err, l.Cause); err != nil {
			return nil, err
		}
		last = &attachments{q.ID, l.Attachments}
		s.lastFiles.Store(last)
	}
	for _, i := range q.Indexes {
		if i >= uint(len(last.files)) {
			return nil, errors.New("the message has no such file")
		}
		if problem := problemOf(last.files[i]); problem != "" {
			return nil, errors.New(problem)
		}
		chosen = append(chosen, last.files[i])
	}
	return chosen, nil
}

// sendFile streams a file.
func (s *server) sendFile(w http.ResponseWriter, a opening.Attachment) {
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(a.Bytes, 10))
	if err := writeContent(w, a); err != nil {
		s.abort(w, "the file "+inbox.HarmlessName(a.Name)+" is not downloaded", err)
	}
}

// sendZIP streams files as one ZIP. It compresses nothing, because photos and videos do not shrink. It still uses the method
// Deflate, because some programs cannot find the end of a stored file whose size follows it.
func (s *server) sendZIP(w http.ResponseWriter, files []opening.Attachment) {
	w.Header().Set("Content-Type", "application/octet-stream")
	archive := zip.NewWriter(w)
	blocks, _ := flate.NewWriter(nil, flate.NoCompression) // the level is valid
	archive.RegisterCompressor(zip.Deflate, func(to io.Writer) (io.WriteCloser, error) {
		blocks.Reset(to)
		return blocks, nil
	})
	for i, name := range distinctNames(files) {
		header := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Now()}
		header.SetMode(0o644) // without a mode, unzip takes a name for one of MS-DOS
		entry, err := archive.CreateHeader(header)
		if err == nil {
			err = writeContent(entry, files[i])
		}
		if err != nil {
			s.abort(w, "the ZIP is not downloaded, because of the file "+name, err)
		}
	}
	_ = archive.Close() // fails if the browser has gone
}

// distinctNames returns a harmless name for each file. The names differ even on a disk that ignores case and normalization.
func distinctNames(files []opening.Attachment) (names []string) {
	isTaken, lastNumber := map[string]bool{}, map[string]int{}
	for _, a := range files {
		name := inbox.PortableName(a.Name, 1)
		for first := contacts.Fold(name); isTaken[contacts.Fold(name)]; {
			lastNumber[first]++
			name = inbox.PortableName(a.Name, lastNumber[first])
		}
		isTaken[contacts.Fold(name)] = true
		names = append(names, name)
	}
	return names
}

func writeContent(w io.Writer, a opening.Attachment) (err error) {
	if a.Parts != nil {
		_, err = a.Parts.WriteTo(w)
	} else {
		_, err = w.Write(a.Content)
	}
	return err
}

// abort breaks a download off, so that the browser saves nothing. It warns, unless the browser has gone. It does not return.
func (s *server) abort(w http.ResponseWriter, what string, err error) {
	_, onDisk := errors.AsType[*fs.PathError](err)
	if onDisk || errors.Is(err, opening.ErrIncomplete) {
		s.flags.Notify.Warn("%s: %v", what, err)
	}
	_ = http.NewResponseController(w).Flush() // the page must tell this from a command that has ended
	panic(http.ErrAbortHandler)
}
