package recovery

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/backups"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

const (
	// numberFile is in the data folder. It has the highest number that a backup has got, and is empty if that is unknown.
	numberFile = "backup.number"
	// storeFile is in the data folder. It has the origin of a store, and the number of the first whole backup of that store.
	storeFile = "backup.store"
	// recordFile is in a data folder of which a backup was made. Release 3 writes it, but no numberFile.
	recordFile = "backup.json"

	// aboveUnknown is where the numbers continue if the last one is unknown. Nightly backups reach it after 27 years.
	aboveUnknown = 10_000
	// maxForeign is the highest number that is taken over from a folder or a backup. Names have at most nine digits, so
	// a stray file could otherwise use up all numbers.
	maxForeign = 100_000_000
)

// Numbers numbers the backups of an installation, so that no number repeats in whichever folder. It never creates the
// data folder.
type Numbers struct {
	Folder string // the data folder
}

// Last returns the highest number that a backup has got, or 0 if none has. It reports false if there were backups whose
// numbers are unknown.
func (n Numbers) Last() (number int, known bool) {
	if !paths.IsTaken(filepath.Join(n.Folder, numberFile)) {
		return 0, !paths.IsTaken(filepath.Join(n.Folder, recordFile))
	}
	text, _ := readIn(n.Folder, numberFile) // an unreadable file counts as an unknown number
	number, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || number < 0 || number > 9*maxForeign {
		return 0, false
	}
	return number, true
}

// Plan gives a backup in a folder the next number, and returns it. The number stays free until Take, so a backup that
// fails uses none. For a backup with a name of its own, Plan returns 0.
func (n Numbers) Plan(file *backups.File) (int, error) {
	last, known := n.Last()
	number, err := file.NumberAbove(last)
	if !known && number == 1 { // the earlier backups are elsewhere
		return file.NumberAbove(aboveUnknown)
	}
	return number, err
}

// Take records the number of a backup, and must come before its Finish. It changes the number if another backup has taken
// it since Plan. The file is nil for standard output. After an error the backup can still be finished.
func (n Numbers) Take(file *backups.File) (err error) {
	defer n.lock()()
	number := 0
	if file != nil {
		if number, err = n.Plan(file); err != nil {
			return err
		}
	}
	if last, _ := n.Last(); number > 0 && (number <= maxForeign || number == last+1) {
		return n.save(fmt.Sprintln(number))
	}
	_ = n.begin() // without it the numbers only begin higher
	return nil
}

// FirstOf returns the number of the first whole backup of a store in this folder. next is the number of the backup that is
// being made. It is the result if the previous backup was of another store, or of an unknown one.
func (n Numbers) FirstOf(store storage.Origin, next int) (first int, err error) {
	text, _ := readIn(n.Folder, storeFile) // an unreadable file counts as an unknown store
	origin, number, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	if first, err := strconv.Atoi(number); err == nil && origin == hex.EncodeToString(store[:]) && first <= next {
		return first, nil
	}
	return next, durable.ReplaceFile(filepath.Join(n.Folder, storeFile), fmt.Appendf(nil, "%x %d\n", store[:], next), 0o644)
}

// Continue makes the numbers go on above the last number of another installation, such as one that is restored. They never
// go back.
func (n Numbers) Continue(other int, known bool) error {
	known = known && other <= maxForeign
	last, lastKnown := n.Last()
	switch {
	case known && other > 0 && !lastKnown:
		return n.save(fmt.Sprintln(max(other, aboveUnknown)))
	case known && other > last:
		return n.save(fmt.Sprintln(other))
	case !known && last == 0:
		return n.save("")
	case !known && last < aboveUnknown:
		return n.save(fmt.Sprintln(aboveUnknown))
	}
	return n.begin()
}

// begin writes numberFile with a 0 if no number is used yet. Without that file, the recordFile of the first backup would
// mean that the numbers are unknown.
func (n Numbers) begin() error {
	if _, known := n.Last(); !known || paths.IsTaken(filepath.Join(n.Folder, numberFile)) {
		return nil
	}
	return n.save("0\n")
}

// save writes a file that the relay's user can read even if root has written it.
func (n Numbers) save(text string) error {
	if n.Folder == "" {
		return os.ErrNotExist
	}
	return durable.ReplaceFile(filepath.Join(n.Folder, numberFile), []byte(text), 0o644)
}

// lock keeps other backups from taking a number. It gives up after some seconds, because a backup matters more.
func (n Numbers) lock() (unlock func()) {
	folder, err := os.OpenFile(n.Folder, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return func() {}
	}
	for range 1000 {
		if !errors.Is(filelock.Try(folder, filelock.Exclusive), filelock.ErrBusy) {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	return func() { folder.Close() }
}

// idFile is in the data folder, and in no backup. So a relay with an empty data folder gets a new id, and so does a
// restored relay, whose predecessor may still be running.
const idFile = "backup.id"

// Identify returns the id of a data folder, and the id of the installation: this folder on this machine. It gives the
// folder an id if necessary.
func Identify(folder string) (dataID, installation string, err error) {
	if err := durable.MakeFolder(folder); err != nil {
		return "", "", err
	}
	if _, err := os.Lstat(filepath.Join(folder, idFile)); errors.Is(err, fs.ErrNotExist) {
		err := durable.CreateFile(filepath.Join(folder, idFile), []byte(rand.Text()+"\n"), 0o644)
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return "", "", err
		}
	}
	return identity(folder)
}

func identity(folder string) (dataID, installation string, err error) {
	random, err := readIn(folder, idFile)
	if err != nil {
		return "", "", err
	}
	machine, _ := os.ReadFile("/etc/machine-id") // a container may have none
	ofData := sha256.Sum256(random)
	ofBoth := sha256.Sum256(slices.Concat(ofData[:], bytes.TrimSpace(machine)))
	return hex.EncodeToString(ofData[:16]), hex.EncodeToString(ofBoth[:4]), nil
}

// Series returns the suffix of the names of an installation's backups. Unencrypted backups have their own series, so that
// their rotation never removes encrypted ones.
func Series(installation string, encrypted bool) string {
	if encrypted {
		return "-" + installation + ".tar.age"
	}
	return "-" + installation + ".tar"
}

// Newest returns the best backup of each installation, the newest first: its last encrypted one, or else its last one.
// Without whole backups, it returns the last database. The backups are in the order of backups.List.
func Newest(all []backups.Numbered) (best []backups.Numbered) {
	for _, b := range all {
		same := func(other backups.Numbered) bool { return other.Series == b.Series }
		better := func(other backups.Numbered) bool {
			return other.Series == b.Series+".age" || b.Series == backups.Databases && strings.Contains(other.Series, ".tar")
		}
		if !slices.ContainsFunc(best, same) && !slices.ContainsFunc(all, better) {
			best = append(best, b)
		}
	}
	return best
}
