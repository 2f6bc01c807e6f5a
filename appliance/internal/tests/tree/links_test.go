package tree

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	markdownLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	printedPage  = regexp.MustCompile(`\b(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	heading      = regexp.MustCompile(`(?m)^#+ +(.+)$`)
	notInAnchor  = regexp.MustCompile("[^a-z0-9 _-]")
	goFileName   = regexp.MustCompile(`((?:[\w.*-]+/)*[A-Za-z*][\w*]*\.go)(?:\.?[^\w.]|\.?$)`)
	codeComment  = regexp.MustCompile(`(?m)(?:^|\s)(?://|--)\s.*$`)
)

// Every link from one page to another, in any folder, leads to a file, and to a heading if it names one.
func TestLinksBetweenPages(t *testing.T) {
	walk(t, ".md", func(page string) {
		for _, link := range markdownLink.FindAllStringSubmatch(read(t, page), -1) {
			if strings.Contains(link[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(link[1], "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			if _, err := os.Stat(filepath.Join(root, target)); err != nil {
				t.Errorf("%s links to %s, which does not exist", page, link[1])
			} else if anchor != "" && !hasHeading(read(t, target), anchor) {
				t.Errorf("%s links to %s, but %s has no such heading", page, link[1], target)
			}
		}
	})
}

// A page that the code or a package names must exist. So must one that a release prints, which cannot be corrected any more.
func TestPrintedPagesExist(t *testing.T) {
	exists := func(source, text string) {
		for _, link := range printedPage.FindAllStringSubmatch(text, -1) {
			page, err := os.ReadFile(filepath.Join(root, link[1]))
			if err != nil || link[2] != "" && !hasHeading(string(page), link[2]) {
				t.Errorf("%s names %s, which does not exist", source, link[0])
			}
		}
	}
	for _, extension := range []string{".go", ".sh", ".service", ".yaml", ".yml", ".toml", ".1"} {
		walk(t, extension, func(name string) {
			if !strings.HasSuffix(name, "_test.go") {
				exists(name, read(t, name))
			}
		})
	}
	exists("a release", `docs/alerts.md docs/archon.md docs/backup.md docs/deliver.md docs/https.md docs/install.md docs/limits.md
docs/notify.md docs/openpayload.md docs/owners.md docs/proxy.md docs/recipes.md#home-assistant docs/redis.md docs/resolving.md
docs/settings.md docs/setup.md docs/status.md docs/tor.md docs/troubleshooting.md docs/webhooks.md
docs/webhooks-home.md#stay-away-for-more-than-a-week docs/database.md#mail-that-is-left-behind docs/desktops.md#no-route-to-host
docs/docker.md docs/upgrading.md docs/webhooks-home.md#a-lost-key`)
}

// A page names a Go file by its path. A bare name suffices if no other file has it, or if the paragraph names its package.
func TestGoFilesThatPagesNameExist(t *testing.T) {
	var files []string
	walk(t, ".go", func(name string) { files = append(files, name) })
	word := regexp.MustCompile(`\w+`)
	walk(t, ".md", func(page string) {
		for paragraph := range strings.SplitSeq(read(t, page), "\n\n") {
			if !strings.Contains(paragraph, ".go") {
				continue
			}
			words := word.FindAllString(goFileName.ReplaceAllString(paragraph, " "), -1)
			for _, m := range goFileName.FindAllStringSubmatch(paragraph, -1) {
				name := m[1]
				if name == "main.go" || hasFile(".", name) || hasFile(path.Dir(page), name) {
					continue // The first of these is the reader's own program.
				}
				found := filesEndingIn(files, name)
				named := slices.ContainsFunc(found, func(file string) bool { return slices.Contains(words, path.Base(path.Dir(file))) })
				if len(found) == 0 {
					t.Errorf("%s names %s, which does not exist", page, name)
				} else if len(found) > 1 && !named && !strings.Contains(name, "*") {
					t.Errorf("%s names %s without its folder, and these files have that name: %s", page, name, strings.Join(found, ", "))
				}
			}
		}
	})
}

// A comment names a Go file by its path, or by its bare name if the file is in the same package.
func TestGoFilesThatCommentsNameExist(t *testing.T) {
	for extension, toPackage := range map[string]string{".go": ".", ".mjs": ".", ".lua": ".."} {
		walk(t, extension, func(file string) {
			var comments string
			for line := range strings.Lines(read(t, file)) {
				if strings.Contains(line, ".go") {
					comments += codeComment.FindString(line) + "\n"
				}
			}
			for _, m := range goFileName.FindAllStringSubmatch(comments, -1) {
				if !hasFile(".", m[1]) && !hasFile(path.Join(path.Dir(file), toPackage), m[1]) {
					t.Errorf("a comment in %s names %s, which does not exist", file, m[1])
				}
			}
		})
	}
}

// hasFile reports whether a pattern matches a file, as seen from a folder of the module.
func hasFile(folder, pattern string) bool {
	found, _ := filepath.Glob(filepath.Join(root, folder, pattern))
	return len(found) > 0
}

// filesEndingIn returns the files with a path that ends in the pattern.
func filesEndingIn(files []string, pattern string) (found []string) {
	for _, file := range files {
		elements := strings.Split(file, "/")
		end := elements[max(0, len(elements)-1-strings.Count(pattern, "/")):]
		if ok, _ := path.Match(pattern, path.Join(end...)); ok {
			found = append(found, file)
		}
	}
	return found
}

// The index links to every page of the manual, the reference and docs/dev.
func TestTheIndexListsEveryPage(t *testing.T) {
	index := read(t, "docs/README.md")
	contributorPages := 0
	walk(t, ".md", func(page string) {
		name, inDocs := strings.CutPrefix(page, "docs/")
		if !inDocs || name == "README.md" {
			return
		}
		if strings.HasPrefix(name, "dev/") {
			contributorPages++
		}
		if !strings.Contains(index, "]("+name+")") {
			t.Errorf("docs/README.md does not link to %s", page)
		}
	})
	if contributorPages == 0 {
		t.Error("walk finds no page in docs/dev, so the links there are not checked")
	}
}

// hasHeading reports whether a heading of the text has the anchor, as the forge makes it.
func hasHeading(text, anchor string) bool {
	for _, h := range heading.FindAllStringSubmatch(text, -1) {
		if strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == anchor {
			return true
		}
	}
	return false
}

func read(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
