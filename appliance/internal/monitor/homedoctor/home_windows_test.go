package homedoctor_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/tests/doctortest"
)

func TestHomeSaysWhatABatchFileGets(t *testing.T) {
	h, script := newHome(t), filepath.Join(t.TempDir(), "on event.bat")
	h.program, h.hooksErr = "exec:"+script, os.WriteFile(script, nil, 0o600)
	found := h.check(t)
	if len(doctortest.Wrong(found)) > 0 || !slices.ContainsFunc(found, func(f doctor.Finding) bool { return strings.Contains(f.Hint, "only the body") }) {
		t.Errorf("got %+v, want a hint and no problem", found)
	}
}

func TestHomeNamesAnEncodingThatTheInterpreterCannotRead(t *testing.T) {
	h, script := newHome(t), filepath.Join(t.TempDir(), "on event.bat")
	h.program, h.hooksErr = "exec:"+script, os.WriteFile(script, []byte("\xff\xfee\x00c\x00"), 0o600)
	doctortest.WantOnly(t, h.check(t), "is saved as UTF-16", "save it as UTF-8 without a byte order mark")

	script = filepath.Join(t.TempDir(), "on event.ps1")
	h.program, h.hooksErr = "exec:"+script, os.WriteFile(script, []byte("# Tür"), 0o600)
	found := h.check(t)
	if len(doctortest.Wrong(found)) > 0 || !slices.ContainsFunc(found, func(f doctor.Finding) bool { return strings.Contains(f.Hint, "with a byte order mark") }) {
		t.Errorf("got %+v, want a hint and no problem", found)
	}
}
