package tree

import (
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestEveryPackageHasAComment(t *testing.T) {
	documented := map[string]bool{}
	for _, f := range sourceFiles(t) {
		documented[f.folder] = documented[f.folder] || f.comment != ""
	}
	for folder, ok := range documented {
		if !ok {
			t.Errorf("%s has no package comment: say what the package does, and what it does not know", folder)
		}
	}
}

// The comments of the engines, of the store's file and of receiving are maps, which name each of their files.
func TestTheMapsOfPackagesNameEveryFile(t *testing.T) {
	files, comments := sourceFiles(t), map[string]string{}
	for _, f := range files {
		comments[f.folder] += f.comment
	}
	for _, folder := range []string{"storage/bolt", "storage/bolt/internal/file", "storage/redis", "appliance/internal/wallet/receiving"} {
		named := regexp.MustCompile(`\w+\.go\b`).FindAllString(comments[folder], -1)
		for _, f := range files {
			if name := path.Base(f.name); f.folder == folder && f.comment == "" && !slices.Contains(named, name) {
				t.Errorf("the comment of %s does not name %s", folder, name)
			}
		}
	}
}

func TestTheMapOfApplianceIsShortAndComplete(t *testing.T) {
	text := read(t, "appliance/README.md")
	if lines := strings.Count(text, "\n"); lines > 40 {
		t.Errorf("appliance/README.md has %d lines, want at most 40", lines)
	}
	for _, r := range rooms {
		if folder, ok := strings.CutPrefix(r.opener(), "appliance/"); ok && !strings.Contains(text, "`"+folder+"/`") {
			t.Errorf("appliance/README.md does not name %s/", folder)
		}
	}
	for _, m := range regexp.MustCompile("`([\\w/]+)/`").FindAllStringSubmatch(text, -1) {
		if !hasFile("appliance", m[1]) {
			t.Errorf("appliance/README.md names %s/, which does not exist", m[1])
		}
	}
}

func TestThePictureOfTheArchitectureShowsEachRoomOnItsFloor(t *testing.T) {
	_, picture, _ := strings.Cut(read(t, "docs/dev/architecture.md"), "```\n")
	picture, _, _ = strings.Cut(picture, "```")
	floors := map[string]string{}
	for line := range strings.Lines(picture) {
		words := strings.Fields(line)
		for _, word := range words {
			floors[word] = words[0]
		}
	}
	for _, r := range rooms {
		if floors[r.name] != strconv.Itoa(r.floor) {
			t.Errorf("the first picture of docs/dev/architecture.md has %s on floor %q, want %d", r.name, floors[r.name], r.floor)
		}
	}
}

// recommendedPackages returns the packages in the table of docs/go-api.md.
func recommendedPackages(t *testing.T) (folders []string) {
	t.Helper()
	_, section, _ := strings.Cut(read(t, "docs/go-api.md"), "\n## The packages for your programs\n")
	table, _, _ := strings.Cut(strings.TrimSpace(section), "\n\n")
	for _, m := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(table, -1) {
		folders = append(folders, m[1])
	}
	if len(folders) == 0 {
		t.Fatal("docs/go-api.md has no table of the packages for programs")
	}
	return folders
}

// publicComments returns the comment of each package that other modules can import, by its folder.
func publicComments(t *testing.T) map[string]string {
	t.Helper()
	comments := map[string]string{}
	for _, f := range sourceFiles(t) {
		if f.pkg != "main" && !slices.Contains(strings.Split(f.folder, "/"), "internal") {
			comments[f.folder] += f.comment
		}
	}
	return comments
}

func TestOtherPublicPackagesSayWhereToBegin(t *testing.T) {
	pointer := regexp.MustCompile(`\n\nThis package is a part of the program[^.]*\.\sTo [^.]+,\sbegin\swith\s\[` + module + `/([\w/]+)\]\.\n`)
	recommended := recommendedPackages(t)
	for folder, text := range publicComments(t) {
		switch m := pointer.FindStringSubmatch(text); {
		case slices.Contains(recommended, folder):
			if m != nil {
				t.Errorf("docs/go-api.md recommends %s, but its comment sends the reader to %s", folder, m[1])
			}
		case m == nil:
			t.Errorf("%s is public, and docs/go-api.md does not recommend it: move it below internal/, or give its comment a paragraph such as\n"+
				"This package is a part of the program holdmail. To run a relay, begin with [%s/appliance].", folder, module)
		case !slices.Contains(recommended, m[1]):
			t.Errorf("the comment of %s sends the reader to %s, which docs/go-api.md does not recommend", folder, m[1])
		}
	}
}

func TestRecommendedPackagesLinkToTheirFirstCall(t *testing.T) {
	files := sourceFiles(t)
	for _, folder := range recommendedPackages(t) {
		positions := token.NewFileSet()
		var parsed []*ast.File
		for _, f := range files {
			if f.folder != folder {
				continue
			}
			file, err := parser.ParseFile(positions, filepath.Join(root, f.name), nil, parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			parsed = append(parsed, file)
		}
		p, err := doc.NewFromFiles(positions, parsed, module+"/"+folder)
		if err != nil || len(parsed) == 0 {
			t.Fatalf("docs/go-api.md recommends %s, which has %d Go files: %v", folder, len(parsed), err)
		}
		// The printer removes the brackets of each link that has a target.
		printed := string(new(comment.Printer).Text(p.Parser().Parse(p.Doc)))
		if !strings.Contains(p.Doc, "[") || strings.Contains(printed, "[") {
			t.Errorf("the comment of %s must link to the names with which a program begins, and each must exist:\n%s", folder, printed)
		}
	}
}
