package engine

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/storage/redis"
)

// RedisInUse returns the URL, with its password, of the database in which a relay with these settings keeps its mail.
// Older versions ignored the parameter db, and the result is database 0 until their mail is moved. RedisInUse changes nothing.
func RedisInUse(ctx context.Context, c config.Config) (string, error) {
	url, err := redis.Locate(ctx, c.RedisURL, ranOnRedis(c))
	return redis.WithLogin(url, c.RedisURL), err
}

// ranOnRedis reports whether a relay has run in the data folder, and has kept no mail in it. One that was killed
// may have left only its socket.
func ranOnRedis(c config.Config) bool {
	has := func(name string) bool {
		_, err := os.Lstat(filepath.Join(c.DataFolder, name))
		return err == nil
	}
	hasRun := slices.ContainsFunc(relayfile.All(), func(f relayfile.File) bool { return f.MarksRun && has(f.Name) })
	return hasRun && !has(config.DatabaseName)
}

// moveCommand returns a function for redis.Options.MoveCommand. The command takes the password from the settings.
func moveCommand(c config.Config) func(from, to string) string {
	return func(from, to string) string { return migrateCommand(c, from, to, " --remove-source") }
}

func migrateCommand(c config.Config, from, to, flags string) string {
	args := "migrate --from " + terminal.ShellWord(from) + " --to " + terminal.ShellWord(to) + flags
	if c.File != "" {
		args += " --env-file " + terminal.ShellWord(c.File)
	}
	if filepath.Dir(c.File) == "/etc/holdmail" {
		return c.Installation.Command(args)
	}
	return "holdmail " + args
}
