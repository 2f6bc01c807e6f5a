//go:build unix

package doctor_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
)

func TestHomeLooksForAnInterpreterInThePathOfTheService(t *testing.T) {
	h, script := newHome(t), filepath.Join(t.TempDir(), "script")
	h.program, h.pull.SearchPath, h.hooksErr = "exec:"+script, "/of/the/service", os.WriteFile(script, []byte("#!/usr/bin/env sh\n"), 0o755)
	found := h.check(t)
	wantOnly(t, doctor.Dismiss(found).Apply(found), `env finds no "sh" in the PATH /of/the/service`, "its full path")
}

func TestHomeNamesAMissingWorkingFolder(t *testing.T) {
	h := newHome(t)
	h.program, h.hooks[0].Dir = "exec:/bin/sh", filepath.Join(t.TempDir(), "app")
	wantOnly(t, h.check(t), h.hooks[0].Dir+" is missing", "--dir")
}
