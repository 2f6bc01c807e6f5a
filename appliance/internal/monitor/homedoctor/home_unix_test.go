//go:build unix

package homedoctor_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/tests/doctortest"
)

func TestHomeLooksForAnInterpreterInThePathOfTheService(t *testing.T) {
	h, script := newHome(t), filepath.Join(t.TempDir(), "script")
	h.program, h.pull.SearchPath, h.hooksErr = "exec:"+script, "/of/the/service", os.WriteFile(script, []byte("#!/usr/bin/env sh\n"), 0o755)
	found := h.check(t)
	doctortest.WantOnly(t, doctor.Dismiss(found).Apply(found), `env finds no "sh" in the PATH /of/the/service`, "its full path")
}

func TestHomeNamesAMissingWorkingFolder(t *testing.T) {
	h := newHome(t)
	h.program, h.hooks[0].Dir = "exec:/bin/sh", filepath.Join(t.TempDir(), "app")
	doctortest.WantOnly(t, h.check(t), h.hooks[0].Dir+" is missing", "--dir")
}
