package backupcmd

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/backups"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stoppedRelay is a data folder with a settings file. It begins with the message "the older mail".
type stoppedRelay struct {
	*testing.T
	folder, database string
	settings         relaycli.ServiceSettings
}

func newStoppedRelay(t *testing.T) stoppedRelay {
	r := stoppedRelay{T: t, folder: t.TempDir()}
	r.database, r.settings.EnvFile = filepath.Join(r.folder, config.DatabaseName), filepath.Join(t.TempDir(), "relay.env")
	must(t, os.WriteFile(r.settings.EnvFile, []byte("HOLDMAIL_DATA="+r.folder+"\n"), 0o600))
	r.deposit("the older mail")
	return r
}

func (r stoppedRelay) open() *bolt.Store {
	r.Helper()
	s, err := bolt.Open(r.database, bolt.Options{Options: storagetest.Options(clock.System{})})
	must(r, err)
	return s
}

func (r stoppedRelay) deposit(text string) {
	r.Helper()
	s := r.open()
	_, err := s.Mailbox().Add(r.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte(text)})
	must(r, errors.Join(err, s.Close()))
}

func (r stoppedRelay) wantMessages(want int64) {
	r.Helper()
	s := r.open()
	defer s.Close()
	if got, err := s.Totals(r.Context()); got.Messages != want || err != nil {
		r.Errorf("the relay has %d messages, %v; want %d", got.Messages, err, want)
	}
}

func (r stoppedRelay) content() []byte {
	r.Helper()
	raw, err := os.ReadFile(r.database)
	must(r, err)
	return raw
}

func (r stoppedRelay) damage(text string) {
	r.Helper()
	must(r, os.WriteFile(r.database, bytes.ReplaceAll(r.content(), []byte(text), make([]byte, len(text))), 0o600))
}

// planned returns a verified restoration of the relay's present mail, with the given files.
func (r stoppedRelay) planned(files wholebackup.Files) (*restoration, error) {
	r.Helper()
	relay, err := findWhole(r.Context(), r.settings, "")
	must(r, err)
	var backup bytes.Buffer
	must(r, wholebackup.Write(&backup, wholebackup.Manifest{}, files, bytes.NewReader(r.content()), nil))
	s := &restoration{relay: relay, source: source{content: bufio.NewReader(&backup)}}
	err = s.verify(r.Context())
	if s.database != nil {
		r.Cleanup(func() { s.database.Close() })
	}
	return s, err
}

func settingsOf(text string) wholebackup.Files {
	return wholebackup.Files{"holdmail.env": []byte(text)}
}

// withNewerMail returns a relay with two messages, and a restoration of the first one and of a file "key".
func withNewerMail(t *testing.T) (stoppedRelay, *restoration) {
	r := newStoppedRelay(t)
	s, err := r.planned(settingsOf(""))
	must(t, err)
	s.Data["key"] = []byte("older")
	r.deposit("the newer mail")
	return r, s
}

func TestASurvivingDiskKeepsItsMailAndItsKeys(t *testing.T) {
	r, s := withNewerMail(t)
	s.Surviving = true
	key := filepath.Join(r.folder, "key")
	must(t, os.WriteFile(key, []byte("newer"), 0o600))
	must(t, s.apply(t.Context()))
	r.wantMessages(2)
	if got, err := os.ReadFile(key); string(got) != "newer" {
		t.Errorf("the key is %q, %v; want the newer one", got, err)
	}
}

func TestSurvivingMailWithADamagedMessageIsSetAside(t *testing.T) {
	r, s := withNewerMail(t)
	s.Surviving = true
	r.damage("the newer mail")
	must(t, s.apply(t.Context()))
	r.wantMessages(1)
	_, err := os.Stat(r.database + ".replaced-1")
	must(t, err)
}

func TestTheMailIsRestoredOnlyAfterAllOtherFiles(t *testing.T) {
	unwritable := wholebackup.Files{strings.Repeat("long", 100): nil}
	for name, spoil := range map[string]func(*restoration){
		"a file of the relay": func(s *restoration) { s.Data = unwritable },
		"a file for reading":  func(s *restoration) { s.ForReading = unwritable },
		"the onion key":       func(s *restoration) { s.Onion = unwritable },
	} {
		t.Run(name, func(t *testing.T) {
			r, s := withNewerMail(t)
			spoil(s)
			wallettest.WantError(t, s.apply(t.Context()), "the restore is not finished")
			r.wantMessages(2)
		})
	}
}

func TestAWholeRestoreRefusesMailThatIsInUse(t *testing.T) {
	r, s := withNewerMail(t)
	defer r.open().Close()
	wallettest.WantError(t, s.apply(t.Context()), "stop the relay first; nothing was changed")
}

func TestAWholeBackupThatGivesNoWorkingRelayIsRefused(t *testing.T) {
	r := newStoppedRelay(t)
	r.damage("the older mail")
	for want, files := range map[string]wholebackup.Files{
		"has no settings":     nil,
		"a relay without one": settingsOf("ARCHON_DIDCOMM_DB=memory\n"),
		"checking the mail":   settingsOf(""),
	} {
		_, err := r.planned(files)
		wallettest.WantError(t, err, want)
	}
}

func TestAMigrationThatLeavesDamagedMailBehindFails(t *testing.T) {
	r := newStoppedRelay(t)
	r.damage("the older mail")
	m := Migrate{From: r.folder, To: t.TempDir(),
		ServiceSettings: r.settings}
	wallettest.WantError(t, m.Run(t.Context()), "1 envelopes were not copied")
}

func TestAMigrationSaysWhatIsLeftAtTheSource(t *testing.T) {
	for left, want := range map[int64]string{0: "new messages", 1: "except for 1 damaged messages", 2: "run this again"} {
		var r migrated
		r.Left, r.Damaged = left, 1
		said, _ := wallettest.Printed(t, func() error { Migrate{RemoveSource: true}.print(r, place{}, place{}); return nil })
		wallettest.WantSaid(t, said, want)
		if strings.Contains(said, "everything is in") {
			t.Errorf("the command has said %q, want no claim that everything has moved", said)
		}
	}
}

func TestANightlyBackupNeedsItsKeyAndItsDisk(t *testing.T) {
	key, err := wholebackup.NewRecoveryKey()
	must(t, err)
	keys, folder, file := []wholebackup.PublicKey{key.Public()}, t.TempDir(), installed.Path(recovery.NightlyFile)
	must(t, os.MkdirAll(filepath.Dir(file), 0o700))
	defer os.Remove(file)
	disk := paths.MountPoint(folder)
	for want, n := range map[string]recovery.Nightly{
		"":              {Keys: keys, Folder: folder, Disk: disk},
		"not set up":    {Keys: keys},
		"no public key": {Folder: folder, Disk: disk},
		"not mounted":   {Keys: keys, Folder: folder, Disk: folder},
		"no folder":     {Keys: keys, Folder: filepath.Join(folder, "missing"), Disk: disk},
	} {
		must(t, n.Save())
		b, err := Backup{}.asNightly()
		wallettest.WantError(t, err, want)
		if err == nil && !slices.Equal(b.keys, keys) {
			t.Errorf("the keys are %q, want %q", b.keys, keys)
		}
	}
	must(t, recovery.Nightly{}.Save())
	_, err = Backup{}.gather(wholeRelay{System: true}, "")
	wallettest.WantError(t, err, "no public key") // the backup would otherwise be unencrypted
}

func TestNoBackupIsMadeOfARelayThatCouldNotBeRestored(t *testing.T) {
	_, err := Backup{}.gather(wholeRelay{invalid: config.ErrInvalid}, "")
	wallettest.WantError(t, err, "could not be restored")
}

func TestTheRecoveryKeyChangesOnlyOnRequestAndIsShown(t *testing.T) {
	old, named := []wholebackup.PublicKey{"old"}, []wholebackup.PublicKey{"named"}
	var keys []wholebackup.PublicKey
	var made []wholebackup.RecoveryKey
	choose := func(f NightlyFlags) string {
		said, _ := wallettest.Printed(t, func() (err error) { keys, made, err = f.chooseKeys(old); return err })
		return said
	}
	for want, f := range map[wholebackup.PublicKey]NightlyFlags{"old": {}, "named": {Recipient: named}} {
		choose(f)
		if len(keys) != 1 || keys[0] != want {
			t.Errorf("%+v: the keys are %q, want %q", f, keys, want)
		}
	}
	said := choose(NightlyFlags{NewKey: true})
	wallettest.WantSaid(t, said, "Keep the old one")
	wallettest.WantSaid(t, said, made[0].Secret())

	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	must(t, err)
	defer null.Close()
	defer func(before *os.File) { os.Stdout = before }(os.Stdout)
	os.Stdout = null
	_, _, err = NightlyFlags{}.chooseKeys(nil)
	wallettest.WantError(t, err, "the output is discarded")
}

func TestTheFirstBackupMustOpenWithItsKey(t *testing.T) {
	key, errKey := wholebackup.NewRecoveryKey()
	other, errOther := wholebackup.NewRecoveryKey()
	file, errFile := os.Create(filepath.Join(t.TempDir(), "first"))
	must(t, errors.Join(errKey, errOther, errFile))
	defer file.Close()
	must(t, wholebackup.Write(file, wholebackup.Manifest{}, nil, bytes.NewReader(make([]byte, 200_000)), []wholebackup.PublicKey{key.Public()}))
	wallettest.WantError(t, openFirst(file.Name(), []wholebackup.RecoveryKey{key}), "")
	wallettest.WantError(t, openFirst(file.Name(), []wholebackup.RecoveryKey{other}), wholebackup.ErrWrongKey.Error())
	must(t, file.Truncate(150_000))
	wallettest.WantError(t, openFirst(file.Name(), []wholebackup.RecoveryKey{key}), wholebackup.ErrDamaged.Error())
}

func TestABackupThatReadsBackDifferentlyGetsNoName(t *testing.T) {
	path := filepath.Join(t.TempDir(), "backup.tar")
	file, err := backups.Create(path)
	must(t, err)
	defer file.Close()
	must(t, file.Truncate(100_000))
	_, err = new(wholeBackup).save(t.Context(), file, t.TempDir())
	wallettest.WantError(t, err, "returned different data")
	if paths.Exists(path) {
		t.Errorf("%s exists, want no backup", path)
	}
}

func TestWithoutTheOnionKeyAnyDoubtKeepsAllBackups(t *testing.T) {
	const series = "-0123abcd.tar.age"
	b := Backup{File: t.TempDir(), Keep: 1}
	for range 2 {
		file, err := backups.CreateInSeries(b.File, series)
		must(t, err)
		_, err = file.Finish()
		must(t, errors.Join(err, file.Close()))
	}
	for dataFolder, lacks := range map[string]error{t.TempDir(): io.EOF, filepath.Join(t.TempDir(), "missing"): nil} {
		wallettest.WantError(t, b.rotateWithoutKey(&wholeBackup{lacks: lacks}, dataFolder, series, 0), "none is removed")
		if all, err := backups.List(b.File); len(all) != 2 {
			t.Errorf("%d backups are left, %v; want 2", len(all), err)
		}
	}
}

func TestAWholeBackupWithADamagedStartNamesTheOneBefore(t *testing.T) {
	path := filepath.Join(t.TempDir(), "backup.tar.age")
	must(t, os.WriteFile(path, make([]byte, 100), 0o600))
	_, err := Restore{}.open(t.Context(), source{path: path, older: "older.tar.age"})
	wallettest.WantError(t, err, "does not begin like a backup. The backup before it is older.tar.age")
}

func TestNightlyBackupsStayOutOfTheDataFolder(t *testing.T) {
	var relay wholeRelay
	relay.Config.DataFolder = "/mail" // a temporary folder is refused for another reason
	_, _, err := NightlyFlags{}.backupFolder(relay, "/mail/backups")
	wallettest.WantError(t, err, "would be lost with the")
}

func TestNightlyBackupsStayOutOfTemporaryFolders(t *testing.T) {
	var relay wholeRelay
	relay.Config.DataFolder = "/mail"
	_, _, err := NightlyFlags{SameDisk: true}.backupFolder(relay, "/tmp")
	wallettest.WantError(t, err, "the timer cannot write")
}

func TestTheOwnerChoosesAmongBackupsWhoseNumbersAreOutOfOrder(t *testing.T) {
	r, folder := newStoppedRelay(t), t.TempDir()
	var files []string
	for range 3 {
		file, err := backups.Create(folder)
		must(t, err)
		path, err := file.Finish()
		must(t, errors.Join(err, file.Close()))
		files = append(files, path)
	}
	for _, path := range slices.Backward(files) {
		r.deposit("later mail")
		must(t, os.WriteFile(path, r.content(), 0o600))
	}
	for typed, want := range map[string]string{"1": files[2], "2": files[0], "3": files[1], "0": "", "4": "", "": ""} {
		var got string
		wallettest.AtTerminal(t, 80, typed+"\n", func() error {
			s, err := Restore{File: folder}.openSource(t.Context())
			if err != nil {
				wallettest.WantError(t, err, "a number from 1 to 3")
				return nil
			}
			got = s.path
			return s.file.Close()
		})
		if got != want {
			t.Errorf("the answer %q opens %q, want %q", typed, got, want)
		}
	}
}

func TestAMigrationThatLeavesADamagedPolicyBehindFails(t *testing.T) {
	r := newStoppedRelay(t)
	s := r.open()
	err := s.Mailbox().SetPolicy(t.Context(), storage.PolicyScope{Recipient: "ann"}, storage.PolicyRecord{Revision: 1, Document: []byte("ann's policy")}, storage.Source{})
	must(t, errors.Join(err, s.Close()))
	r.damage("ann's policy")
	m := Migrate{From: r.folder, To: t.TempDir(),
		ServiceSettings: r.settings}
	wallettest.WantError(t, m.Run(t.Context()), "must set it again")
}

func TestATerminalCarriesTheRecoveryKeyButNoBackup(t *testing.T) {
	key, err := wholebackup.NewRecoveryKey()
	must(t, err)
	wallettest.AtTerminal(t, 80, key.Secret()+"\n", func() error {
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		wallettest.WantError(t, (&source{file: os.Stdin}).readKind(ended), "from a terminal")
		wallettest.WantError(t, Backup{File: "-"}.Run(ended, ""), "to a terminal")
		keys, err := Restore{}.readKeys(t.Context(), nil)
		if len(keys) != 1 || keys[0].Public() != key.Public() {
			t.Errorf("got %d keys, want the typed one", len(keys))
		}
		return err
	})
}

const onionName = "pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion"

// onionFolder returns a new folder with the key of onionName.
func onionFolder(t testing.TB) string {
	t.Helper()
	folder := t.TempDir()
	put(t, filepath.Join(folder, "hostname"), onionName)
	put(t, filepath.Join(folder, "hs_ed25519_secret_key"), "key")
	return folder
}

func TestABackupThatCannotBeRecordedRemovesNoOther(t *testing.T) {
	for record, tt := range map[string]struct{ failure, warning string }{
		"backup.keys":  {failure: "recording that it has the onion key"},
		"backup.onion": {failure: "holdmail status will not show it"},
		"backup.store": {warning: "the store of this backup is not recorded"},
	} {
		t.Run(record, func(t *testing.T) {
			r, b := newStoppedRelay(t), Backup{File: t.TempDir(), Keep: 1}
			b.ServiceSettings, b.ServiceDir, b.keys = r.settings, onionFolder(t), []wholebackup.PublicKey{newKey(t).Public()}
			must(t, b.saveWhole(t.Context(), foundRelay{}, ""))
			must(t, os.Remove(filepath.Join(r.folder, record)))
			put(t, filepath.Join(r.folder, record, "file"), "") // no file can replace this folder
			_, warned := wallettest.Printed(t, func() error {
				wallettest.WantError(t, b.saveWhole(t.Context(), foundRelay{}, ""), tt.failure)
				return nil
			})
			if tt.warning != "" {
				wallettest.WantSaid(t, warned, tt.warning)
			}
			if all, err := backups.List(b.File); len(all) != 2 {
				t.Errorf("%d backups are left, %v; want 2", len(all), err)
			}
		})
	}
}

func TestARestoreNamesTheMailThatStaysInAnotherFolder(t *testing.T) {
	r, s := withNewerMail(t)
	s.Config.DataFolder = t.TempDir()
	said, _ := wallettest.Printed(t, func() error { return s.apply(t.Context()) })
	wallettest.WantSaid(t, said, "stays in "+r.folder)
	r.wantMessages(2)
}

func TestAMigrationRefusesAKeyPrefix(t *testing.T) {
	url := "unix://" + filepath.Join(t.TempDir(), "absent") + "?keyPrefix=mail"
	for _, m := range []Migrate{{From: url, To: t.TempDir()}, {From: t.TempDir(), To: url}, {From: "redis", To: t.TempDir()}} {
		_, _, err := m.places(t.Context(), config.Config{RedisURL: url})
		wallettest.WantError(t, err, "keyPrefix is not supported")
	}
}

func TestAMigrationWarnsIfTheRelayWillRefuseNewMail(t *testing.T) {
	var c config.Config
	c.Caps.TotalBytes, c.Caps.TotalMessages = 1, 1
	for held, want := range map[storage.Totals]string{{Bytes: 1, Messages: 1}: "", {Bytes: 2}: "refuses new mail", {Messages: 2}: "refuses new mail"} {
		_, warned := wallettest.Printed(t, func() error { warnAboveCaps(held, c); return nil })
		wallettest.WantSaid(t, warned, want)
	}
}

func TestARestoreOfAFolderNamesTheNewerBackupThatItPassesOver(t *testing.T) {
	r, b := newStoppedRelay(t), Backup{File: t.TempDir()}
	b.ServiceSettings = r.settings
	must(t, b.saveWhole(t.Context(), foundRelay{}, ""))
	put(t, filepath.Join(b.File, "holdmail-0002.db"), string(r.content()))
	said, _ := wallettest.Printed(t, func() error {
		s, err := Restore{File: b.File}.openSource(t.Context())
		return errors.Join(err, s.file.Close())
	})
	wallettest.WantSaid(t, said, "holdmail-0002.db is newer")
}

func TestABackupWhoseSettingsAreNotTextIsRestoredOnceTheyAreConverted(t *testing.T) {
	r := newStoppedRelay(t)
	var backup bytes.Buffer
	must(t, wholebackup.Write(&backup, wholebackup.Manifest{}, settingsOf("T\x00Z\x00=\x00a\x00"), bytes.NewReader(r.content()), nil))
	restore := Restore{File: filepath.Join(t.TempDir(), "whole.tar"), DryRun: true, ServiceSettings: r.settings}
	must(t, errors.Join(os.WriteFile(restore.File, backup.Bytes(), 0o600), os.Remove(r.database)))
	folder := filepath.Join(filepath.Dir(r.settings.EnvFile), "not-restored")
	wallettest.WantError(t, restore.Run(t.Context()), "Without --dry-run")
	if _, err := os.Stat(folder); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("after a dry run, %s: %v; want no folder", folder, err)
	}
	restore.DryRun = false
	refusal := restore.Run(t.Context())
	copies, err := filepath.Glob(filepath.Join(folder, "*"))
	if len(copies) != 1 || err != nil {
		t.Fatalf("the copies are %q, %v after %v; want one", copies, err, refusal)
	}
	wallettest.WantError(t, refusal, copies[0])
	must(t, os.WriteFile(copies[0], []byte("TZ=a"), 0o600))
	must(t, restore.Run(t.Context()))
	r.wantMessages(1)
}
