//go:build box

package test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Without an address, Docker also publishes a port on IPv6, and passes those clients on from its own address.
func TestEachPublishedPortNamesAnIPv4Address(t *testing.T) {
	if found := outside(t, `grep -rnE --include '*.y*ml' '^ *- *"?[0-9]+:[0-9]+' packaging || [ $? = 1 ]`); found != "" {
		t.Errorf("these ports hide their clients:\n%s", found)
	}
}

func TestBothDockerfilesRunTheProgramAlike(t *testing.T) {
	const settings = `sed -n '/^USER/,$p' packaging/docker/`
	if released, source := outside(t, settings+"Dockerfile"), outside(t, settings+"Dockerfile.source"); released != source || source == "" {
		t.Errorf("Dockerfile ends with\n%s\nand Dockerfile.source with\n%s", released, source)
	}
}

func TestTheRecipeForAnOwnImageHasTheVariablesOfOurs(t *testing.T) {
	recipe := strings.Fields(outside(t, `grep '^    ENV ' docs/docker.md`))
	for want := range strings.FieldsSeq("HOME=/ " + outside(t, `grep -o 'HOLDMAIL_.*=.*' packaging/docker/Dockerfile`)) {
		if !slices.Contains(recipe, want) {
			t.Errorf("%s lacks %s", recipe, want)
		}
	}
}

func TestTheComposeFileOfAReleaseNeedsNoClone(t *testing.T) {
	for image, want := range map[string]string{"": "ghcr.io/holdmail/holdmail", "ghcr.io/ann/mail": "ghcr.io/ann/mail"} {
		got := outside(t, "HOLDMAIL_IMAGE=$1 packaging/docker/release-compose", image)
		if regexp.MustCompile(`build:|pull_policy:|\./`).MatchString(got) || !strings.Contains(got, "image: "+want+"\n") || !strings.Contains(got, "mail:/data") {
			t.Errorf("got\n%s\nwant a file that pulls %s and has a volume", got, want)
		}
	}
}
