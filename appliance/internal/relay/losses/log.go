package losses

import (
	"context"
	"log/slog"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

// logPause is the shortest time between two entries about one kind of loss, because junk expires all day.
const logPause = time.Hour

// lossLog logs by how much the totals have grown.
type lossLog struct {
	log  *slog.Logger
	told map[string]told // by the text of the entry
}

type told struct {
	count int64
	at    time.Time
}

// tell logs what is new in the totals, unless there is an error. The first call only remembers them.
func (l *lossLog) tell(all status.AllLosses, err error) {
	if err != nil {
		return
	}
	first := l.told == nil
	if first {
		l.told = map[string]told{}
	}
	for _, e := range []struct {
		level slog.Level
		text  string
		status.Loss
	}{
		{slog.LevelInfo, "envelopes have expired before they were fetched", all.Mail.Expired.Plus(all.OpenPayload.Expired)},
		{slog.LevelInfo, "deposits were refused for lack of room", all.Mail.Refused.Plus(all.OpenPayload.Refused)},
		{slog.LevelWarn, "envelopes for owners on the list have expired before they were fetched", all.Listed.Expired},
		{slog.LevelWarn, "deposits for owners on the list were refused for lack of room", all.Listed.Refused},
		{slog.LevelWarn, "webhook deliveries have expired before they were fetched", all.Webhooks.Expired},
		{slog.LevelWarn, "webhook deliveries were refused for lack of room", all.Webhooks.Refused},
	} {
		last := l.told[e.text]
		switch {
		case first || e.Count < last.count: // the count for listed owners begins again when it was forgotten
			l.told[e.text] = told{e.Count, last.at}
		case e.Count > last.count && time.Since(last.at) >= logPause:
			l.log.Log(context.Background(), e.level, e.text, "count", e.Count-last.count)
			l.told[e.text] = told{e.Count, time.Now()}
		}
	}
}
