package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/migration"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/table"
)

// Migrate copies the mail of a relay to another engine.
type Migrate struct {
	From         string `required:"" placeholder:"PLACE" help:"Where the mail is: the URL of a Redis server, or the data folder of a relay. The word redis is the server in ARCHON_REDIS_URL, which keeps its password off the command line."`
	To           string `required:"" placeholder:"PLACE" help:"Where to copy it, in the same form. Stop the relay that uses a target folder first."`
	RemoveSource bool   `help:"After copying, remove the mail from the source Redis server. Stop all relays that use it first."`
	relaycli.RelaySocket
}

// Run copies what is new since the last run.
func (m Migrate) Run(ctx context.Context) (err error) {
	c, err := m.Candidates().Stopped()
	if err != nil {
		return err
	}
	from, to, err := m.places(ctx, c)
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	if m.RemoveSource && !from.isRedis() {
		return fmt.Errorf("--remove-source works only with a Redis server: delete %s yourself when you no longer need it", from.File)
	}
	r, err := m.copy(ctx, c, from, to)
	if errors.Is(err, migration.ErrReturning) {
		return fmt.Errorf("%w. They would be duplicated, or reappear after their removal, so nothing was copied. %s", err, m.wayBack(to))
	}
	if err != nil {
		return cli.Interrupted(ctx, explainMigration(err))
	}
	if !from.isRedis() && !to.isRedis() {
		carryNumbers(filepath.Dir(from.File), filepath.Dir(to.File))
	}
	m.print(r, from, to)
	warnAboveCaps(r.Held, c)
	failures := r.skipped
	if failed := r.Damaged + r.Nameless; failed > 0 {
		failures = append(failures, fmt.Errorf("%d envelopes were not copied, because they are damaged at the source or name no recipient; all others were", failed))
	}
	if len(r.skipped) > 0 {
		failures = append(failures, errors.New("everything else was copied; the owner of a damaged policy must set it again"))
	}
	return errors.Join(failures...)
}

// wayBack explains how to move mail back to the place that it was copied from.
func (m Migrate) wayBack(to place) string {
	if !to.isRedis() {
		return fmt.Sprintf("Name an empty folder with --to, or move %s elsewhere and run this again. Keep that file if a relay has used it since it was copied", to.File)
	}
	command := "holdmail migrate --from " + shownPlace(m.To) + " --to " + shownPlace(m.From) + " --remove-source"
	return "Name an empty database with --to. Or stop the relays, and remove the originals with this command before you try again: " + command
}

// migrated is what a migration has done.
type migrated struct {
	server.MigrationResult
	counts  []storage.Tally // the kinds of record that MigrationResult does not count
	skipped []error         // one for each damaged policy and delivery
}

// copy runs the migration. It reads a copy of a database, because a relay may be using the original.
func (m Migrate) copy(ctx context.Context, c config.Config, from, to place) (r migrated, err error) {
	if !from.isRedis() {
		database, err := m.copyDatabase(ctx, c, from)
		if err != nil {
			return r, boltfile.Judge(ctx, from.File, boltfile.Store, err)
		}
		defer database.Close()
		// The copy has no name, so the engine opens it through its descriptor.
		from.File = fmt.Sprint("/proc/self/fd/", database.Fd())
	}
	show := cli.NewProgress()
	defer show.Clear()
	r.MigrationResult, err = server.Migrate(ctx, c, server.Migration{
		From: from.Mail, To: to.Mail, RemoveSource: m.RemoveSource,
		Progress: func(doing string, done storage.Totals) {
			show.Line("%s: %d messages, %s", doing, done.Messages, spelling.SizeText(done.Bytes))
		},
		AtRisk:  func(risk durable.Risk) { cli.Warn("%s: %s: %s", to, risk.Text, risk.Remedy) },
		Counted: func(kind storage.Tally) { r.counts = append(r.counts, kind) },
		Skipped: func(why error) { r.skipped = append(r.skipped, fmt.Errorf("not copied: %w", why)) },
	})
	return r, err
}

func (m Migrate) print(r migrated, from, to place) {
	fmt.Printf("new messages: %d (%s)\n", r.New.Messages, spelling.SizeText(r.New.Bytes))
	fmt.Printf("messages compared with the source: %d (%s)\n", r.Mail.Messages, spelling.SizeText(r.Mail.Bytes))
	fmt.Printf("delivery policies: %d, webhook deliveries: %d\n", r.Policies, r.Deliveries)
	for _, kind := range r.counts {
		fmt.Printf("%s: %d\n", kind.Name, kind.Records)
	}
	fmt.Printf("records of OpenPayload: %d\n", r.Rows)
	switch {
	case r.Left > 0 && r.Left <= int64(r.Damaged):
		fmt.Printf("removed from %s, except for %d damaged messages, which expire there\n", from, r.Left)
	case r.Left > 0:
		fmt.Printf("removed from %s, except for %d messages that are not in %s; run this again to move those that have arrived meanwhile\n", from, r.Left, to)
	case r.Damaged+r.Nameless+r.Skipped > 0: // Run reports these failures
	case m.RemoveSource:
		fmt.Printf("everything is in %s, and removed from %s\n", to, from)
	default:
		fmt.Printf("everything is in %s, and still in %s\n", to, from)
	}
}

// warnAboveCaps says when a relay with the settings c will accept no new mail.
func warnAboveCaps(held storage.Totals, c config.Config) {
	if held.Bytes > c.Caps.TotalBytes || held.Messages > c.Caps.TotalMessages {
		fmt.Fprintf(os.Stderr, "This is more than ARCHON_DIDCOMM_MAX_TOTAL_BYTES (%d) or HOLDMAIL_MAX_MESSAGES (%d) allows. The relay keeps it all, "+
			"but refuses new mail while it is over a limit: raise the limits before you start it.\n", c.Caps.TotalBytes, c.Caps.TotalMessages)
	}
}

// explainMigration says what to do after an error.
func explainMigration(err error) error {
	switch {
	case verdictIn(err) != nil: // it has its remedy
		return err
	case strings.Contains(err.Error(), "NOAUTH "):
		return fmt.Errorf("%w; put the password into the URL, or set ARCHON_REDIS_URL to the relay's value", err)
	case errors.Is(err, storage.ErrUnavailable):
		return cli.Temporary(fmt.Errorf("%w; run this again to continue", err))
	case errors.Is(err, bolt.ErrAddressSpace):
		return fmt.Errorf("%w; this much mail needs a 64-bit machine", err)
	case errors.Is(err, storage.ErrDiskFull):
		return fmt.Errorf("%w; free some disk space, and run this again to continue", err)
	case errors.Is(err, table.ErrBusy):
		return cli.Temporary(fmt.Errorf("the mail is copied, but OpenPayload is not: %w; stop the relays there, and run this again", err))
	case errors.Is(err, storage.ErrChanged):
		return cli.Temporary(errors.New("the mail is moved, but other records keep changing at the source; stop the relays there, and run this again"))
	case errors.Is(err, table.ErrInUse):
		return fmt.Errorf("the mail is copied, but OpenPayload is not: %w, and two directories cannot be merged", err)
	case errors.Is(err, bolt.ErrInUse):
		return fmt.Errorf("%w: stop the relay that uses it (%s). The source relay can keep running if you name its socket with --socket", err, installed.How().Service("stop"))
	}
	return err
}

// place is a Redis server or a data folder, as the user has named it.
type place struct{ server.Mail }

func placeIn(folder string) place {
	return place{server.Mail{File: filepath.Join(folder, config.DatabaseName)}}
}

// places returns the source and the target. The word redis means the database that holds the relay's mail. As the target
// of a move within Redis, it means the database that the URL names.
func (m Migrate) places(ctx context.Context, c config.Config) (from, to place, err error) {
	from, errFrom := parsePlace(m.From, c)
	to, errTo := parsePlace(m.To, c)
	if err := errors.Join(errFrom, errTo); err != nil {
		return from, to, err
	}
	for _, url := range []string{from.Redis, to.Redis} {
		if redis.HasKeyPrefix(url) {
			return from, to, errors.New("the parameter keyPrefix is not supported: leave it out to use the keys without a prefix")
		}
		for _, text := range redis.Warnings(url) {
			cli.Warn("%s: %s", redis.Shown(url), text)
		}
	}
	switch {
	case namesSetting(m.From):
		from.Redis, err = engine.RedisInUse(ctx, c)
	case namesSetting(m.To) && !from.isRedis():
		to.Redis, err = engine.RedisInUse(ctx, c)
	}
	if from.isRedis() != to.isRedis() && !namesSetting(m.From) && !namesSetting(m.To) {
		warnOfDatabaseZero(ctx, from.Redis+to.Redis)
	}
	if err != nil {
		return from, to, cli.Temporary(fmt.Errorf("%w; run this again to continue", err))
	}
	return from, to, nil
}

// warnOfDatabaseZero warns if relays with this URL still keep their mail in database 0, although the URL names another.
func warnOfDatabaseZero(ctx context.Context, url string) {
	if used, err := redis.Locate(ctx, url, false); err == nil && used != redis.WithoutLogin(url) {
		cli.Warn("this command uses %s, but relays with that parameter db still have their mail in %s", redis.WithoutLogin(url), used)
	}
}

// namesSetting reports whether a place stands for ARCHON_REDIS_URL.
func namesSetting(text string) bool {
	return text == "redis" || strings.EqualFold(text, "redis") && !paths.Exists(text)
}

// isURL is false for the short forms of ARCHON_REDIS_URL, which look like folders.
func isURL(text string) bool { return strings.Contains(text, "://") && redis.Shown(text) != "" }

// shownPlace returns a place for a command, without a password.
func shownPlace(text string) string {
	if isURL(text) {
		text = redis.WithoutLogin(text)
	}
	return terminal.ShellWord(text)
}

func parsePlace(text string, c config.Config) (place, error) {
	switch {
	case namesSetting(text):
		return place{server.Mail{Redis: c.RedisURL}}, nil
	case isURL(text) && len(redis.Warnings(text)) == 0:
		return place{server.Mail{Redis: redis.WithLogin(text, c.RedisURL)}}, nil
	case isURL(text):
		return place{server.Mail{Redis: text}}, nil
	}
	info, err := os.Stat(text)
	switch {
	case err == nil && !info.IsDir():
		return place{}, fmt.Errorf("%s is a file: name the data folder that it is in", text)
	case err != nil && strings.Contains(text, ":"): // the text may have a password
		return place{}, errors.New("--from and --to must be a folder or " + redis.AddressForm)
	}
	return placeIn(text), nil
}

func (p place) isRedis() bool { return p.Redis != "" }

// String returns the place without a password.
func (p place) String() string {
	if p.isRedis() {
		return redis.Shown(p.Redis)
	}
	return filepath.Dir(p.File)
}

// copyDatabase copies the database of a relay, which may be running, into a file on the same disk. The file has no
// name, so nothing is left of it after a crash.
func (m Migrate) copyDatabase(ctx context.Context, c config.Config, from place) (*os.File, error) {
	if _, err := os.Stat(from.File); err != nil {
		return nil, fmt.Errorf("there is no mail: %w", err)
	}
	folder, err := bolt.MakeTemporaryFolder(from.File)
	if err != nil {
		return nil, err
	}
	to, err := os.Create(filepath.Join(folder, "copy"))
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(folder))
	}
	if err := os.RemoveAll(folder); err != nil { // the open file outlives its name
		return nil, errors.Join(err, to.Close())
	}
	if _, err = m.relayOf(ctx, c, from).copyTo(ctx, to); err != nil {
		return nil, errors.Join(err, to.Close())
	}
	return to, nil
}

// relayOf returns the relay that is running in a data folder, or one that is not running.
func (m Migrate) relayOf(ctx context.Context, c config.Config, from place) foundRelay {
	folder := filepath.Dir(from.File)
	if socket := installed.SocketOfFolder(ctx, m.Sockets(), folder); socket != "" {
		return foundRelay{folder: folder, socket: socket}
	}
	c.Engine, c.DataFolder = "bolt", folder
	return foundRelay{folder: folder, config: c}
}
