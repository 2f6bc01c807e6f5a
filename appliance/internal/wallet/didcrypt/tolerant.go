package didcrypt

import (
	"encoding/json/jsontext"
	"strconv"
	"time"
)

// loose is a string on which no check depends. A number is read as its text and any other value as "", so
// that a sender's mistake does not hide the message.
type loose string

func (l *loose) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	kind := in.PeekKind()
	if kind != jsontext.KindString && kind != jsontext.KindNumber {
		return in.SkipValue()
	}
	token, err := in.ReadToken()
	if err == nil {
		*l = loose(token.String())
	}
	return err
}

// moment is a time in seconds since 1970, or 0 for none. It is also read from milliseconds, from digits in a
// string, and from the ISO text that Veramo writes.
type moment int64

// maxMoment is in the year 5138. In milliseconds it is in 1973.
const maxMoment = 1e11

func (m *moment) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	var text loose
	if err := text.UnmarshalJSONFrom(in); err != nil {
		return err
	}
	seconds, _ := strconv.ParseFloat(string(text), 64)
	if seconds >= maxMoment {
		seconds /= 1000
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02 15:04:05Z07:00", "2006-01-02T15:04:05"} {
		if t, err := time.Parse(layout, string(text)); err == nil {
			seconds = float64(t.Unix())
		}
	}
	if seconds > 0 && seconds < maxMoment {
		*m = moment(seconds)
	}
	return nil
}

func momentOf(t time.Time) moment { return moment(max(t.Unix(), 0)) }

func (m moment) time() time.Time {
	if m == 0 {
		return time.Time{}
	}
	return time.Unix(int64(m), 0).UTC()
}
