//go:build box

package test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

var (
	markdownLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	inRepository = regexp.MustCompile(`^https://github\.com/holdmail/holdmail/blob/[^/]+/(.+)`)
	heading      = regexp.MustCompile(`(?m)^#+ +(.+)$`)
	notInAnchor  = regexp.MustCompile("[^a-z0-9 _-]")
)

func TestEachKindOfDownloadHasTheDocsAndTheirLinksWork(t *testing.T) {
	t.Parallel()
	downloads := []struct{ name, unpack, folder string }{
		{"Linux", `tar -xzf dist/holdmail-linux-armv6.tar.gz -C "$1"`, "holdmail"},
		{"Debian", `dpkg-deb --extract dist/holdmail_armhf.deb "$1"`, "usr/share/doc/holdmail"},
		{"macOS", `tar -xzf dist/holdmail-macos-arm64.tar.gz -C "$1"`, "holdmail"},
		{"Windows", `busybox unzip -q dist/holdmail-windows-amd64.zip -d "$1"`, "holdmail"},
	}
	for _, tt := range sized(downloads[:2], downloads) {
		t.Run(tt.name, func(t *testing.T) {
			unpacked := t.TempDir()
			outside(t, tt.unpack, unpacked)
			files := os.DirFS(path.Join(unpacked, tt.folder))
			pages := outside(t, `cd "$1"; find . -name '*.md' -printf '%P\n'`, path.Join(unpacked, tt.folder))
			wanted := outside(t, "ls README.md docs/*.md docs/manual/*.md docs/clients/*.md")
			for page := range strings.FieldsSeq(wanted) {
				if !leadsSomewhere(files, page) {
					t.Errorf("%s is missing", page)
				}
			}
			for page := range strings.FieldsSeq(pages) {
				checkLinks(t, files, page)
			}
		})
	}
}

// checkLinks follows the relative links of a page in files, and its links to the repository in this checkout.
func checkLinks(t *testing.T, files fs.FS, page string) {
	t.Helper()
	text, err := fs.ReadFile(files, page)
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range markdownLink.FindAllStringSubmatch(string(text), -1) {
		link, works := match[1], true
		switch source := inRepository.FindStringSubmatch(link); {
		case source != nil:
			works = leadsSomewhere(os.DirFS("../.."), source[1])
		case strings.HasPrefix(link, "#"):
			works = leadsSomewhere(files, page+link)
		case !strings.Contains(link, "://"):
			works = leadsSomewhere(files, path.Join(path.Dir(page), link))
		}
		if !works {
			t.Errorf("%s links to %s, which leads nowhere", page, link)
		}
	}
}

// leadsSomewhere reports whether files has a target such as docs/tor.md or docs/tor.md#a-heading.
func leadsSomewhere(files fs.FS, target string) bool {
	name, anchor, _ := strings.Cut(target, "#")
	if anchor == "" {
		_, err := fs.Stat(files, name)
		return err == nil
	}
	text, _ := fs.ReadFile(files, name) // a missing file has no headings
	for _, h := range heading.FindAllStringSubmatch(string(text), -1) {
		if strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == anchor {
			return true
		}
	}
	return false
}
