package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// recipe is a section of docs/recipes.md.
type recipe string

// block returns the example that contains text, without its indentation.
func (r recipe) block(t testing.TB, text string) string {
	t.Helper()
	for _, block := range regexp.MustCompile(`(?m)(?:^(?: {7}.*)?\n)+`).FindAllString(string(r), -1) {
		if strings.Contains(block, text) {
			return strings.Trim(regexp.MustCompile(`(?m)^ {7}`).ReplaceAllString(block, ""), "\n") + "\n"
		}
	}
	t.Fatalf("no example contains %q", text)
	return ""
}

// followRecipe runs the command of a recipe that makes a hook, after replacing pairs of old and new
// strings, and starts pull. It returns the path of the hook URL.
func followRecipe(t testing.TB, r recipe, replace ...string) (*homeComputer, string) {
	t.Helper()
	h := pairedHome(t, nil)
	h.command = func() *exec.Cmd { return h.holdmail(tested, "pull", "--relay", h.relay.URL) }
	h.relay.start(t)
	path := r.makeHook(t, h, replace...)
	h.start(t, path)
	return h, path
}

// makeHook runs the command that makes a hook, and returns the path of its URL.
func (r recipe) makeHook(t testing.TB, h *homeComputer, replace ...string) string {
	t.Helper()
	make := h.holdmail("sh", "-c", strings.NewReplacer(replace...).Replace(r.block(t, "holdmail hook new")))
	make.Env = append(make.Env, "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"))
	var log strings.Builder
	make.Stderr = &log
	printed, err := make.Output()
	if err != nil {
		t.Fatalf("%v\n%s%s", err, printed, &log)
	}
	return strings.TrimSpace(string(printed))
}
