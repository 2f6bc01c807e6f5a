package inbox

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// inventory recognizes an unpacked folder without its ZIP. Its keys are digests of the paths, so it reveals no names.
type inventory map[string]item

// item is a file or a folder of an inventory.
type item struct {
	Kind   fs.FileMode `json:"kind,omitempty"` // the type, and the run bit of a file
	Bytes  int64       `json:"bytes,omitempty"`
	Digest string      `json:"digest,omitempty"`
}

var errDiffers = errors.New("the folder differs")

func keyOf(path string) string {
	sum := sha256.Sum256([]byte(path))
	return hex.EncodeToString(sum[:16])
}

// takeInventory reads a folder from the disk, which may have changed the names and modes of the ZIP.
func takeInventory(path string) (inventory, error) {
	all := inventory{}
	return all, walk(path, func(key string, found item, digest func() (string, error)) (err error) {
		found.Digest, err = digest()
		all[key] = found
		return err
	})
}

// isAllOf reports whether a folder has the items, and nothing else.
func (v inventory) isAllOf(path string) bool { return v.matches(path, errDiffers) }

// isPartOf reports whether a folder has the items.
func (v inventory) isPartOf(path string) bool { return v.matches(path, nil) }

// matches compares all sizes before it reads any file. errFurther is the error for an item that the inventory lacks, or nil.
func (v inventory) matches(path string, errFurther error) bool {
	if stat, err := os.Lstat(path); err != nil || !stat.IsDir() {
		return false
	}
	for _, readsFiles := range []bool{false, true} {
		matched := 0
		err := walk(path, func(key string, found item, digest func() (string, error)) (err error) {
			want, isKnown := v[key]
			switch {
			case !isKnown && errFurther == nil && found.Kind.IsDir():
				return fs.SkipDir
			case !isKnown:
				return errFurther
			case readsFiles:
				found.Digest, err = digest()
			default:
				found.Digest = want.Digest
			}
			if err != nil || found != want {
				return errDiffers
			}
			matched++
			return nil
		})
		if err != nil || matched != len(v) {
			return false
		}
	}
	return true
}

// walk calls visit for all below a folder, and follows no link. The item lacks its digest, which is "" unless it is a file.
func walk(path string, visit func(key string, found item, digest func() (string, error)) error) error {
	root, err := os.OpenRoot(path)
	if err != nil {
		return err
	}
	defer root.Close()
	buffer := make([]byte, copyBytes)
	return fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if _, err := filepath.Localize(name); err != nil && !entry.IsDir() { // Wine lists the mark of a download as a file
			return nil
		}
		stat, err := entry.Info()
		if err != nil {
			return err
		}
		if !stat.Mode().IsRegular() {
			return visit(keyOf(name), item{Kind: stat.Mode().Type()}, func() (string, error) { return "", nil })
		}
		found := item{Kind: stat.Mode() & 0o100, Bytes: stat.Size()}
		return visit(keyOf(name), found, func() (string, error) { return digestOf(root, name, buffer) })
	})
}

func digestOf(root *os.Root, name string, buffer []byte) (string, error) {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer f.Close()
	hash := sha256.New()
	_, err = copyWith(buffer, hash, f)
	return hex.EncodeToString(hash.Sum(nil)), err
}
