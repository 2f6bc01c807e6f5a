package service

import "testing"

func TestAPathThatTheTaskWouldExpandIsRefused(t *testing.T) {
	for program, works := range map[string]bool{`C:\100%\holdmail.exe`: true, `C:\%SystemRoot%\holdmail.exe`: false} {
		if _, err := Definition(program, `C:\`); (err == nil) != works {
			t.Errorf("%s: %v", program, err)
		}
	}
}
