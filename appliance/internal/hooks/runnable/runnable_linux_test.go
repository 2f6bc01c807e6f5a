package runnable

import (
	"encoding/binary"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func write(t testing.TB, path, content string, mode os.FileMode) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(content, "SELF", path)), mode); err != nil {
		t.Fatal(err)
	}
	return path
}

// binaryFor returns the headers of a 64-bit program with a loader.
func binaryFor(machine uint16, loader string) string {
	b := make([]byte, 64+56)
	copy(b, "\x7fELF\x02\x01\x01")
	binary.LittleEndian.PutUint16(b[18:], machine)
	b[16], b[32], b[54], b[56] = 2, 64, 56, 1
	b[64], b[64+8], b[64+32] = 3, byte(len(b)), byte(len(loader)+1)
	return string(b) + loader + "\x00"
}

func TestTheCauseIsNamedIfAndOnlyIfTheProgramFails(t *testing.T) {
	own := map[string]uint16{"amd64": 62, "386": 62, "arm": 183, "arm64": 183, "riscv64": 243}[runtime.GOARCH]
	for _, tt := range []struct{ content, want string }{
		{"#!/bin/sh\ntrue\n", ""},
		{"#! /bin/sh -e \ntrue\n", ""},
		{"#!/bin/sh", ""},
		{"#!/usr/bin/env sh\ntrue\n", ""},
		{"#!/usr/bin/env -S A=b sh -e\ntrue\n", ""},
		{"#!/bin/sh\r\ntrue\r\n", "CRLF"},
		{"#!/bin/sh -e\r\ntrue\r\n", "CRLF"},
		{"#!/usr/bin/env sh\r\ntrue\r\n", "CRLF"},
		{"true\n", "does not begin with #!"},
		{"\n#!/bin/sh\n", "does not begin with #!"},
		{"\xef\xbb\xbf#!/bin/sh\n", "begins with a byte order mark, and not with #!"},
		{"\xff\xfe#\x00!\x00", "saved as UTF-16"},
		{"\x00#\x00!", "neither a Linux binary nor a script"},
		{"\xff\xfe\x00\x00#\x00\x00\x00", "saved as UTF-32"},
		{"\x00\x00\x00#\x00\x00\x00!", "neither a Linux binary nor a script"},
		{"", "is empty"},
		{"#!\n", "full path"},
		{"#!sh\n", "full path"},
		{"#!/no/shell\n", "/no/shell: no such file"},
		{"#!/etc\n", "/etc is a directory"},
		{"#!SELF\n", "too many interpreters"},
		{"#!/usr/bin/env no-such-shell\n", `no "no-such-shell" in the PATH`},
		{"#!/usr/bin/env -S no-such-shell -e\n", `no "no-such-shell" in the PATH`},
		{"#!/usr/bin/env sh -e\n", "one name"},
		{"\xcf\xfa\xed\xfe\x07\x00", "neither a Linux binary"},
		{"\x7fELF\x02", "cut off"},
		{binaryFor(own, "")[:80], "cut off"},
		{binaryFor(0x7777, "/bin/sh"), "another processor"},
		{binaryFor(own, "/lib/ld-none.so"), `loader "/lib/ld-none.so"`},
	} {
		path := write(t, filepath.Join(t.TempDir(), "program"), tt.content, 0o755)
		err := Check(path, os.Getenv("PATH"))
		if p, found := errors.AsType[*Problem](err); tt.want == "" && err != nil || tt.want != "" && (!found || !strings.Contains(p.Cause, tt.want)) {
			t.Errorf("%q: got %v, want %q", tt.content, err, tt.want)
		}
		if err := exec.Command(path).Run(); (err == nil) != (tt.want == "") {
			t.Errorf("%q: running it gives %v, but the cause is %q", tt.content, err, tt.want)
		}
	}
}

func TestFilesThatAreNoPrograms(t *testing.T) {
	folder := t.TempDir()
	if err := os.Symlink("gone", folder+"/link"); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		folder: "is a directory", folder + "/none": "no such file", folder + "/link": "is a link to gone", os.DevNull: "not a regular file",
		write(t, folder+"/plain", "#!/bin/sh\n", 0o644): "not executable",
	} {
		if err := Check(path, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", path, err, want)
		}
	}
}

func TestAnEmulatorRunsABinaryForAnotherProcessor(t *testing.T) {
	c := checker{formats: t.TempDir()}
	path := write(t, filepath.Join(t.TempDir(), "program"), binaryFor(0x7777, ""), 0o755)
	for state, runs := range map[string]bool{"enabled": true, "disabled": false} {
		write(t, c.formats+"/emulator", state+"\ninterpreter /bin/emulator\noffset 18\nmagic 7770\nmask fff0\n", 0o644)
		if err := c.check(path); (err == nil) != runs {
			t.Errorf("%s: got %v", state, err)
		}
	}
}
