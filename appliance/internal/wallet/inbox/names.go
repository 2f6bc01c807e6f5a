package inbox

import (
	"cmp"
	"path/filepath"
	"strconv"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

const (
	maxName      = 143 // bytes; the limit of eCryptfs, and the lowest of the common file systems
	maxExtension = 16  // bytes after and with the last dot
	unnamed      = "attachment"

	// wrapper matches an extension that a program adds to the whole name of another file.
	wrapper = `\.(gz|bz2|bz3|xz|zst|zstd|lz|lz4|lzma|lzo|br|z|7z|zip|age|gpg|pgp|asc|enc|sig|minisig|md5|sha256|sha512|bak|0\d\d)`
)

// stackedExtension matches an extension of several words, such as .sql.gz or .tar.gz.age.
var stackedExtension = lazy.Regexp(`(?i)(\.tar(\.\w{1,8}){1,4}|(\.[a-z]\w{0,7})?(` + wrapper + `){1,4})$`)

// HarmlessName returns the name that an attachment gets in an empty folder.
func HarmlessName(wanted string) string { return namesake(wanted, 1) }

// namesake returns the name for the nth file of a folder that wants the same name.
func namesake(wanted string, n int) string { return numberedName(wanted, n, allowedStem) }

// PortableName returns a name that is harmless on every system, for the nth file that wants the same name.
func PortableName(wanted string, n int) string { return numberedName(wanted, n, windowsStem) }

func numberedName(wanted string, n int, allowed func(stem, extension string) string) string {
	name := harmless(wanted)
	extension := extensionOf(name)
	return fit(strings.TrimSuffix(name, extension), n, extension, allowed)
}

// folderNamesake is like namesake for the folder that a ZIP stands for. Its number comes last.
func folderNamesake(zipName string, n int) string {
	name := harmless(strings.TrimSuffix(zipName, ".zip"))
	return fit(name, n, "", allowedStem)
}

// fit joins the parts of a name, and cuts the stem so that the name has at most maxName bytes.
func fit(stem string, n int, extension string, allowed func(stem, extension string) string) string {
	end := numberSuffix(n) + extension
	shorten := func(stem string) string {
		if len(stem)+len(end) <= maxName {
			return stem
		}
		return strings.TrimRight(cut(stem, maxName-len(end)), ". ")
	}
	return shorten(allowed(shorten(cmp.Or(stem, unnamed)), extension)) + end // allowed may add a byte
}

func numberSuffix(n int) string {
	if n == 1 {
		return ""
	}
	return "-" + strconv.Itoa(n)
}

func cut(text string, maxBytes int) string {
	return strings.ToValidUTF8(text[:min(len(text), maxBytes)], "")
}

// harmless returns a name without folders, which is not hidden, is no flag, and has nothing that a terminal would act on. Of
// the characters that a shell acts on, it has only inner spaces, and round and square brackets.
func harmless(wanted string) string {
	name := []byte(withOnly(wanted, ".-+, ()[]"))
	for _, i := range []int{0, len(name) - 1} {
		if len(name) > 0 && name[i] == ' ' {
			name[i] = '_'
		}
	}
	return string(name)
}

// withOnly returns the last name of a path with _ for each character but letters, digits and punctuation.
func withOnly(wanted, punctuation string) string {
	name := strings.Map(func(c rune) rune {
		if unicode.In(c, unicode.L, unicode.M, unicode.N) || strings.ContainsRune(punctuation, c) {
			return c
		}
		return '_'
	}, wanted[strings.LastIndexAny(wanted, `/\`)+1:])
	return strings.TrimRight(strings.TrimLeft(name, ".-+"), ".")
}

func extensionOf(name string) string {
	last := filepath.Ext(name)
	if len(last) > maxExtension || strings.Contains(last, " ") {
		return ""
	}
	return cmp.Or(stackedExtension().FindString(name[max(0, len(name)-maxName):]), last)
}

// formerNamesake returns the name under which releases up to 12 have saved the nth file that wants the same name.
func formerNamesake(wanted string, n int) string {
	const maxStem = 150
	name := withOnly(wanted, ".-+,")
	extension := filepath.Ext(name)
	if len(extension) > maxExtension {
		extension = ""
	}
	stem := cmp.Or(cut(strings.TrimSuffix(name, extension), maxStem), unnamed)
	return allowedStem(stem, extension) + numberSuffix(n) + extension
}

// windowsStem changes the stem of a harmless name if Windows would take the name for a device, or for the file with which
// Explorer changes a folder. harmless has replaced the ~ of a short name and the colon of a stream.
func windowsStem(stem, extension string) string {
	if extension == "" {
		stem = strings.TrimRight(stem, ".") // a long name may have been cut there
	}
	if name := stem + extension; paths.IsWindowsDevice(name) || strings.EqualFold(name, "desktop.ini") {
		return "_" + stem
	}
	return stem
}
