package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/backups"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	backupUnit = "holdmail-backup"
	// nightlyUnit names the program without a folder, so that it works with install.sh and with the package.
	nightlyUnit = "# By holdmail setup --backups; see " + recovery.NightlyFile + "\n[Service]\nExecStart=\nExecStart=holdmail backup --nightly\nProtectHome=no\n"
)

// NightlyFlags are the flags of holdmail setup that go with --backups.
type NightlyFlags struct {
	Keep       uint                    `placeholder:"NUMBER" help:"With --backups: how many backups of this relay the folder keeps; the default is 7."`
	Recipient  []wholebackup.PublicKey `xor:"key" placeholder:"KEY" help:"With --backups: encrypt for this public key of the tool age, and create no recovery key."`
	NewKey     bool                    `xor:"key" help:"With --backups: create a new recovery key. Earlier backups still need the old one."`
	SameDisk   bool                    `help:"With --backups: accept a folder on the system disk."`
	ServiceDir string                  `placeholder:"FOLDER" help:"With --backups: folder with the key of the onion address, if /etc/tor/torrc does not name it."`
}

// Given reports whether the command line has one of the flags.
func (f NightlyFlags) Given() bool {
	return f.Keep > 0 || f.Recipient != nil || f.NewKey || f.SameDisk || f.ServiceDir != ""
}

// SetUpBackups configures the timer to write whole backups to a folder, and makes the first one.
func (f NightlyFlags) SetUpBackups(ctx context.Context, s relaycli.ServiceSettings, folder string) error {
	if err := s.Candidates().CheckTakenOver(); err != nil {
		return fmt.Errorf("%w; without root, let cron run holdmail backup --whole --recipient PUBLIC-KEY --keep 7 FOLDER", err)
	}
	relay, err := findWhole(ctx, s, "")
	if err != nil {
		return err
	}
	if !relay.System {
		if s.Installation().HasService() && s.Installation().MayChange() != nil {
			return s.Installation().MayChange()
		}
		return errors.New("this relay is not the system service, so it has no backup timer: create a key with age-keygen, " +
			"and let cron run holdmail backup --whole --recipient PUBLIC-KEY --keep 7 FOLDER")
	}
	// A damaged file stops the command unless the keys in it are to be replaced anyway.
	old, err := recovery.ReadNightly()
	if err != nil && !errors.Is(err, fs.ErrNotExist) && f.Recipient == nil && !f.NewKey {
		return err
	}
	n := recovery.Nightly{Keep: cmp.Or(f.Keep, old.Keep, 7), Onion: old.Onion}
	if f.ServiceDir != "" {
		n.Onion, _ = filepath.Abs(f.ServiceDir)
		if recovery.OnionName(n.Onion) == "" {
			return fmt.Errorf("%s contains no onion key: name the HiddenServiceDir of the onion address", f.ServiceDir)
		}
	}
	if n.Folder, n.Disk, err = f.backupFolder(relay, folder); err != nil {
		return err
	}
	var made []wholebackup.RecoveryKey
	if n.Keys, made, err = f.chooseKeys(old.Keys); err != nil {
		return err
	}
	if err = enableNightly(ctx, n); err == nil {
		err = firstBackup(ctx, n, made)
	}
	if err != nil && old.Folder != "" && old.Folder != n.Folder { // the backups to the old folder must continue
		n.Folder, n.Disk = old.Folder, old.Disk
		err = errors.Join(err, returnToFolder(ctx, n))
	}
	if err != nil {
		return fmt.Errorf("%w\nfix that and run this again: %s", cli.Interrupted(ctx, err), f.keyAfterFailure(made))
	}
	cli.WarnIfInMemory(n.Folder, "the backups")
	fmt.Println(userAdvice(relay.Config))
	fmt.Printf("A backup is made every night, and the newest %d stay. On a new machine, install holdmail and run:\n\n    sudo holdmail restore %s\n", n.Keep, terminal.ShellWord(n.Folder))
	return nil
}

// keyAfterFailure says whether a recovery key that a failed set-up has made and shown is in use.
func (f NightlyFlags) keyAfterFailure(made []wholebackup.RecoveryKey) string {
	saved, _ := recovery.ReadNightly() // a file that cannot be read keeps no key
	if made != nil && !slices.Contains(saved.Keys, made[0].Public()) {
		return "the key above was not saved, so you will get another one"
	}
	if f.NewKey {
		return "the key above is saved, so leave out --new-key"
	}
	return "the key does not change"
}

// returnToFolder sets the backups up for the previous folder and its disk after a failed change. It returns an error that
// says whether the nightly backups go there again.
func returnToFolder(ctx context.Context, n recovery.Nightly) error {
	ctx = context.WithoutCancel(ctx)
	if err := writeNightly(ctx, n); err != nil {
		return fmt.Errorf("cannot switch the nightly backups back to %s: %w", n.Folder, err)
	}
	return errors.Join(installed.SystemUnit(backupUnit).ReloadFiles(ctx), fmt.Errorf("the nightly backups still go to %s", n.Folder))
}

// hiddenPath matches the folders that the unit cannot write to, or that do not survive a reboot.
var hiddenPath = lazy.Regexp(`^/(boot|dev|efi|etc|proc|sys|tmp|usr|var/tmp)(/|$)`)

// backupFolder creates the folder for backups, and returns it with the mount point of its disk.
func (f NightlyFlags) backupFolder(relay wholeRelay, named string) (folder, disk string, err error) {
	folder = paths.Resolve(named)
	data := paths.Resolve(relay.Config.DataFolder)
	disk = paths.MountPoint(folder)
	switch {
	case hiddenPath().MatchString(folder):
		return "", "", fmt.Errorf("the timer cannot write to %s: name a folder on another disk, such as /mnt/usb/backups", folder)
	case strings.HasPrefix(folder+"/", data+"/"):
		return "", "", fmt.Errorf("backups in the data folder %s would be lost with the mail: choose another folder, preferably on another disk", data)
	case paths.OnSystemDisk(folder) && !f.SameDisk:
		return "", "", fmt.Errorf("%s is on the system disk, and would be lost with it: mount another disk first, or add --same-disk if you copy the backups elsewhere", folder)
	}
	if !paths.OnSystemDisk(folder) && paths.SameDisk(disk, data) {
		fmt.Println("The backups are on the same disk as the mail, so keep a copy elsewhere.")
	}
	return folder, disk, durable.MakeFolder(folder)
}

// chooseKeys returns the public keys for the backups, and the recovery key if it has created one. It prints a new key
// before anything is encrypted for it.
func (f NightlyFlags) chooseKeys(old []wholebackup.PublicKey) (keys []wholebackup.PublicKey, made []wholebackup.RecoveryKey, err error) {
	if f.Recipient == nil && !f.NewKey && old != nil {
		fmt.Printf("The recovery key stays: its public key is %s. If you have lost it, run this with --new-key.\n", old[0].Short())
		return old, nil, nil
	}
	if old != nil && !slices.Equal(old, f.Recipient) {
		fmt.Println("The key changes. Keep the old one as long as there are backups from before today.")
	}
	if f.Recipient != nil {
		return f.Recipient, nil, wholebackup.CheckKeys(f.Recipient)
	}
	if outputIsDiscarded() {
		return nil, nil, errors.New("the recovery key is shown only once, but the output is discarded: keep the output, or use --recipient")
	}
	key, err := wholebackup.NewRecoveryKey()
	if err != nil {
		return nil, nil, err
	}
	_, err = fmt.Printf("This is the recovery key. It is shown only now, and no backup opens without it.\n"+
		"Keep it away from this machine, such as in a password manager:\n\n    %s\n\n", key.Secret())
	return []wholebackup.PublicKey{key.Public()}, []wholebackup.RecoveryKey{key}, err
}

func outputIsDiscarded() bool {
	null, err := os.Open(os.DevNull)
	if err != nil {
		return false
	}
	defer null.Close()
	return paths.SameOpen(os.Stdout, null)
}

// writeNightly writes the files for nightly backups.
func writeNightly(ctx context.Context, n recovery.Nightly) error {
	if err := n.Save(); err != nil {
		return err
	}
	return installed.SystemUnit(backupUnit).WriteDropIn(installed.NightlyDropIn, nightlyUnit+installed.WantsMount(ctx, n.Disk))
}

// enableNightly writes these files, and starts the timer.
func enableNightly(ctx context.Context, n recovery.Nightly) error {
	if err := writeNightly(ctx, n); err != nil {
		return err
	}
	service, timer := installed.SystemUnit(backupUnit), installed.SystemUnit(backupUnit+".timer")
	if err := service.ReloadFiles(ctx); err != nil {
		return err
	}
	if err := timer.Enable(ctx); err != nil {
		return err
	}
	return timer.Start(ctx)
}

// UpdateDropIn brings the drop-in for nightly backups up to date, if there is one.
func UpdateDropIn(ctx context.Context) error {
	n, err := recovery.ReadNightly()
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	text := nightlyUnit + installed.WantsMount(ctx, n.Disk)
	onlyAfter := regexp.MustCompile(`Wants=.*\n`).ReplaceAllString(text, "")
	return installed.SystemUnit(backupUnit).UpdateDropIn(installed.NightlyDropIn, text, onlyAfter)
}

// firstBackup runs the unit as the timer will at night. If there is a new recovery key, it checks that the key opens the
// backup.
func firstBackup(ctx context.Context, n recovery.Nightly, keys []wholebackup.RecoveryKey) error {
	before, err := backups.List(n.Folder)
	if err != nil {
		return err
	}
	fmt.Println("making the first backup ...")
	service := installed.SystemUnit(backupUnit)
	service.ResetStartLimit(ctx)
	err = service.Restart(ctx)
	said := backupLog(ctx)
	if err != nil {
		return fmt.Errorf("the first backup failed:\n%s", cmp.Or(said, err.Error()))
	}
	after, err := backups.List(n.Folder)
	if err != nil || len(after) == 0 || slices.Contains(before, after[0]) || !strings.HasSuffix(after[0].Path, ".age") {
		return errors.Join(err, fmt.Errorf("the unit wrote no whole backup to %s: check systemctl cat %s for a drop-in that overrides its command", n.Folder, backupUnit))
	}
	if _, missing, ok := strings.Cut(said, notInBackup); ok {
		fmt.Println(notInBackup + missing)
	}
	if keys == nil {
		fmt.Printf("%s is verified: its content was checked before it was encrypted, and it was read back from the disk.\n", after[0].Path)
		return nil
	}
	return openFirst(after[0].Path, keys)
}

// backupLog returns what the last run of the unit has printed, or "".
func backupLog(ctx context.Context) string {
	last, _ := installed.SystemUnit(backupUnit).Properties(ctx, "InvocationID")
	_ = cli.Run(ctx, "journalctl", "--sync") // otherwise the last lines may be missing
	out, _ := exec.CommandContext(ctx, "journalctl", "--quiet", "--output=cat", "--lines=30", "_SYSTEMD_INVOCATION_ID="+last.Value("InvocationID")).Output()
	return strings.TrimSpace(string(out))
}

func openFirst(path string, keys []wholebackup.RecoveryKey) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	var size int64
	r, err := wholebackup.Open(io.TeeReader(file, &cli.Counter{Tell: func(n int64) { size = n }}), keys)
	if err == nil {
		err = r.Finish(io.Discard)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if cli.IsGuided() {
		fmt.Println("ok    the recovery key opens", path)
		return nil
	}
	fmt.Printf("%s (%s) is verified: the recovery key opens it, and it has %s.\n", path, spelling.SizeText(size), recovery.Content{Manifest: r.Manifest, Files: r.Files}.Summary())
	return nil
}
