package localtor

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyTorsOwnWordsRejectTheFilesInForce(t *testing.T) {
	for output, isVerdict := range map[string]bool{
		"Dec 30 07:00:00.000 [err] Reading config failed--see warnings above.": true,
		"tor: error while loading shared libraries: libevent.so":               false,
	} {
		dir := t.TempDir()
		program := filepath.Join(dir, "tor")
		if err := os.WriteFile(program, []byte("#!/bin/sh\necho '"+output+"'\nexit 1\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		t.Setenv("PATH", dir)
		_, err := Tor{Torrc: program}.InForce(t.Context())
		if _, rejected := errors.AsType[*Rejection](err); rejected != isVerdict || errors.Is(err, ErrUnknown) == isVerdict {
			t.Errorf("after %q, the error is %v; want a rejection: %t", output, err, isVerdict)
		}
	}
}
