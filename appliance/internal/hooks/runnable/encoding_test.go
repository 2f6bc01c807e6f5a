package runnable

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func in16(order binary.AppendByteOrder, text string) string {
	var saved []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		saved = order.AppendUint16(saved, unit)
	}
	return string(saved)
}

func in32(order binary.AppendByteOrder, text string) string {
	var saved []byte
	for _, r := range text {
		saved = order.AppendUint32(saved, uint32(r))
	}
	return string(saved)
}

// verdict returns "", or the cause after "certain: " or "doubtful: ".
func verdict(m *Misreading) string {
	switch {
	case m == nil:
		return ""
	case m.Certain:
		return "certain: " + m.Cause
	}
	return "doubtful: " + m.Cause
}

func TestEachInterpreterOfWindowsHasItsEncodings(t *testing.T) {
	const text, marked = "echo Tür\r\n", "\ufeffecho Tür\r\n"
	const as16, as32 = "certain: a is saved as UTF-16", "certain: a is saved as UTF-32"
	const as8, from2 = "doubtful: a is saved as UTF-8", "certain: a has a zero byte in line 2"
	const from1, payload = "certain: a has a zero byte in line 1", "doubtful: a has a zero byte in line 2"
	little, big := binary.LittleEndian, binary.BigEndian
	for _, tt := range []struct{ saved, cmd, powerShell string }{
		{"", "", ""},
		{"echo door\r\n", "", ""},
		{"echo T\x81r\r\n", "", ""},
		{"exit\r\nPK\x03\x04\x14\x00\x00\x00\xff", "", ""},
		{text, as8, as8},
		{"chcp 65001 >nul\r\n" + text, "", as8},
		{marked, "certain: a is saved as UTF-8 with a byte order mark", ""},
		{"\ufeff@ECHO OFF\r\necho door\r\n", "doubtful: a is saved as UTF-8 with a byte order mark", ""},
		{"\ufeff\r\necho door\r\n", "doubtful: a is saved as UTF-8 with a byte order mark", ""},
		{"\ufeffrem Tür & more\r\necho door\r\n", "doubtful: a is saved as UTF-8 with a byte order mark", ""},
		{"\ufeff:: door\r\necho door\r\n", "doubtful: a is saved as UTF-8 with a byte order mark", ""},
		{"\ufeffremove.exe\r\n", "certain: a is saved as UTF-8 with a byte order mark", ""},
		{"\ufeff@echo off\r\n" + in16(little, text), from2, from2},
		{"door & exit /b\r\n" + in16(little, "<Task/>"), payload, payload},
		{"<# goto end\r\n" + in16(little, "<Task/>"), payload, payload},
		{in16(little, marked), as16, ""},
		{in16(big, marked), as16, ""},
		{in32(little, marked), as32, ""},
		{in32(big, marked), as32, ""},
		{in16(little, text), from1, from1},
		{in16(big, text), from1, from1},
		{in16(little, "#门\r\n"), from1, from1},
		{in32(little, text), from1, from1},
		{in32(big, text), from1, from1},
		{"echo door\r\n" + in16(little, text), from2, from2},
		{in16(little, marked) + "exit 0\r\n", as16, "certain: a begins in UTF-16 and continues in another encoding"},
	} {
		for name, c := range map[string]struct{ got, want string }{
			"cmd":        {verdict(misreadByCmd("a", []byte(tt.saved), false)), tt.cmd},
			"PowerShell": {verdict(misreadByPowerShell("a", []byte(tt.saved), false)), tt.powerShell},
		} {
			if !strings.HasPrefix(c.got, c.want) || (c.got == "") != (c.want == "") {
				t.Errorf("%s with %q: got %q, want %q", name, tt.saved, c.got, c.want)
			}
		}
	}
}

func TestAScriptThatIsTheArgumentOfAnInterpreterIsCheckedToo(t *testing.T) {
	wide := in16(binary.LittleEndian, "\ufeffprint(1)\r\n")
	for _, tt := range []struct{ line, name, saved, want string }{
		{`python "FOLDER/b c.py"`, "b c.py", wide, "UTF-16"},
		{`python "%~dp0b.py" || exit /b 1`, "b.py", wide, "UTF-16"},
		{`node $PSScriptRoot/b.js`, "b.js", wide, "UTF-16"},
		{`sh 'FOLDER/b.sh'`, "b.sh", "\ufefftrue", "byte order mark"},
		{`call "FOLDER/b.CMD"`, "b.CMD", wide, "cmd cannot read"},
		{`powershell -File "FOLDER/b.ps1"`, "b.ps1", wide[2:], "PowerShell cannot read"},
		{`powershell -File "FOLDER/b.ps1"`, "b.ps1", wide, ""},
		{`pwsh -File "FOLDER/b.ps1"`, "b.ps1", "'Tür'", ""},
		{`python "FOLDER/b.py"`, "b.py", "\ufeffprint('Tür')", ""},
		{`python "FOLDER/b.py"`, "b.py", wide[2:], "zero byte in line 1"},
		{`sh "FOLDER/b.sh"`, "b.sh", "tail -n +3 \"$0\" | tar xz\nexit\n\x1f\x8b\x08\x00\x00\x00", ""},
		{`node "FOLDER/b.js"`, "b.js", "list.join('\x00')\n", ""},
		{`cscript "FOLDER/b.js"`, "b.js", wide, ""},
		{`rem python "FOLDER/b.py"`, "b.py", wide, ""},
		{`python "FOLDER/missing.py" "FOLDER/b.txt"`, "b.txt", wide, ""},
	} {
		folder := t.TempDir()
		// This file is a script on each system.
		starter := "#!/bin/sh\n" + strings.ReplaceAll(tt.line, "FOLDER", folder) + "\n"
		for name, saved := range map[string]string{"a.bat": starter, tt.name: tt.saved} {
			if err := os.WriteFile(filepath.Join(folder, name), []byte(saved), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		got := verdict(FindMisreading(filepath.Join(folder, "a.bat")))
		if !strings.Contains(got, tt.want) || strings.HasPrefix(got, "doubtful") != (tt.want != "") {
			t.Errorf("%s with %q: got %q, want %q", tt.line, tt.saved, got, tt.want)
		}
	}
}
