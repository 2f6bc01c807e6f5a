package datacmd

import (
	"cmp"
	"context"
	"regexp"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/systemd"
)

// UpdateDropIn brings the drop-in for the data folder up to date, if there is one. It takes the folder and the disk from
// the old text, because the disk may be missing now.
func UpdateDropIn(ctx context.Context) error {
	service := installed.SystemUnit("holdmail")
	old, err := service.ReadDropIn(installed.DataDropIn)
	folder := argumentOf(old, `chown --recursive --reference=\S+`)
	if err != nil || folder == "" {
		return err
	}
	disk := cmp.Or(argumentOf(old, "mountpoint"), "/")
	text, mount := folderUnit(folder, disk), installed.WantsMount(ctx, disk)
	withoutMount := strings.Replace(text, "--reference="+installed.StateFolder(), "--reference="+installed.PrivateFolder(), 1)
	withoutAlert := strings.NewReplacer(
		"BindPaths="+systemd.QuotePath("-"+folder), "BindPaths="+systemd.QuotePath(folder),
		alertLine, "",
	).Replace(withoutMount)
	return service.UpdateDropIn(installed.DataDropIn, text+mount, withoutMount+mount, withoutMount, withoutAlert)
}

// argumentOf returns the last argument of a command in a text of folderUnit, or "". It undoes systemd.Quote.
func argumentOf(text, commandPattern string) string {
	match := regexp.MustCompile(`(?m)^ExecStartPre=\+` + commandPattern + ` (.+)`).FindStringSubmatch(text)
	if match == nil {
		return ""
	}
	word := match[1]
	if unquoted, err := strconv.Unquote(word); err == nil {
		word = unquoted
	}
	return strings.NewReplacer("%%", "%", "$$", "$").Replace(word)
}
