package e2e

import (
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// Every process pays for the initialisation of all packages, whichever parts it uses. That takes about 0.1 MB.
func TestPackagesAllocateLittleAtTheStart(t *testing.T) {
	t.Parallel()
	const most = 256 << 10
	cmd := exec.Command(binary, "version")
	cmd.Env = []string{"GODEBUG=inittrace=1"}
	trace, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, trace)
	}
	total, large := 0, []string{}
	for _, line := range regexp.MustCompile(`(?m)^init .* (\d+) bytes, \d+ allocs$`).FindAllStringSubmatch(string(trace), -1) {
		size, _ := strconv.Atoi(line[1]) // it has only digits
		if total += size; size > most/32 {
			large = append(large, line[0])
		}
	}
	if total == 0 || total > most {
		t.Errorf("packages allocate %d bytes, want some, and at most %d. Use lazy.Regexp or sync.OnceValue:\n%s", total, most, strings.Join(large, "\n"))
	}
}
