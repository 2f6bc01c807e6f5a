package wallet

import (
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/status"
)

// LossCount is a number of losses to warn of.
type LossCount struct {
	status.Loss
	AtLeast bool // there may be more
}

// WarnOfLosses prints all losses at a relay. It uses standard error, because scripts read the output.
func WarnOfLosses(relay string, l status.Losses) {
	cli.WarnEach(LossTexts(relay, Origin{}, LossCount{Loss: l.Expired}, LossCount{Loss: l.Refused}))
}

// LossTexts returns a line for each count that is not zero.
func LossTexts(relay string, origin Origin, expired, refused LossCount) (lines []string) {
	if expired.Count > 0 {
		what := expired.text("message expired at %s before it was fetched", "messages expired at %s before they were fetched", relay)
		lines = append(lines, what+origin.expiryNote()+`. Fetch more often, or keep "holdmail read --follow" running`)
	}
	if refused.Count > 0 {
		const why = " refused at %s because your mailbox or the relay was full"
		what := refused.text("deposit was"+why, "deposits were"+why, relay)
		lines = append(lines, what+" (each try of a sender counts)"+origin.refusalNote()+
			". Fetch or remove your mail more often, or ask the relay's operator for more room")
	}
	return lines
}

// SkippedTexts is like LossTexts for the copies that an archive has skipped. address, which may be "", and flags name that
// archive in a command.
func SkippedTexts(relay, address, flags string, skipped LossCount) []string {
	if skipped.Count == 0 {
		return nil
	}
	if address != "" {
		address = " " + terminal.ShellWord(address)
	}
	skipped.AtLeast = true // a relay keeps this count for only a week
	what := skipped.text("message got no copy in your archive at %s", "messages got no copy in your archive at %s", relay)
	return []string{what + ". Only a read without --archive gets such mail. " +
		"To make room once all your computers have read the archive, run: holdmail remove --archive --older-than 1d" + address + flags}
}

// text returns the count, the format that fits it, and the last time.
func (c LossCount) text(one, many, relay string) string {
	format, last := many, ", the last on "
	if c.Count == 1 {
		format, last = one, ", on "
	}
	text := fmt.Sprintf("%d %s", c.Count, fmt.Sprintf(format, relay))
	if c.AtLeast {
		text = "at least " + text
	}
	if !c.Last.IsZero() {
		text += last + c.Last.In(time.Local).Format("2006-01-02 at 15:04 MST")
	}
	return text
}
