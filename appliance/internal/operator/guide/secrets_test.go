package guide

import (
	"slices"
	"strings"
	"testing"
)

func TestAnIdentityIsRecoveredOrItsPhraseIsShown(t *testing.T) {
	const (
		relay    = "https://mail.example.org/didcomm"
		create   = "identity new --relay " + relay
		recovery = "identity import --relay " + relay
		phrase   = "identity show --phrase"
		backups  = "setup --backups /mnt/usb"
	)
	for _, tt := range []struct {
		name, identity string
		onTerminal     bool
		answers        string
		want           []string
		says           string
	}{
		{"recovered", "", true, "|r|n|n|||", []string{recovery}, "answer r to recover it"},
		{"recovered beside another", "http://localhost:4236", true, "|R|n|n|||", []string{recovery}, "answer r to recover it"},
		{"the phrase alone", "", true, "|y|n|n||||", []string{create, phrase}, "Save the recovery phrase above"},
		{"both secrets", "", true, "|y|n|n|/mnt/usb|y|||", []string{create, backups, phrase}, "Save the recovery key and the recovery phrase above"},
		{"a new key for an earlier identity", relay, true, "|n|n|/mnt/usb|y|||", []string{backups, phrase}, "The recovery phrase brings back your identity"},
		{"the output goes into a file", "", false, "|y|n|n|/mnt/usb|y|||", []string{create, backups}, "on a terminal: holdmail " + phrase},
		{"nothing is new", relay, true, "|n|n|||", nil, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, "HOLDMAIL_PUBLIC_URL=https://mail.example.org")
			f.onTerminal = tt.onTerminal
			if tt.identity != "" {
				f.createIdentity(tt.identity)
			}
			if err := f.converse(t.Context(), typed(tt.answers)); err != nil {
				t.Fatalf("%v\n%s", err, &f.out)
			}
			if want := append(tt.want, "selftest", "doctor"); !slices.EqualFunc(f.ran, want, strings.HasPrefix) || !strings.Contains(f.out.String(), tt.says) {
				t.Errorf("ran %q, want %q and the text %q in\n%s", f.ran, want, tt.says, &f.out)
			}
		})
	}
}

func TestTheOwnerIsAskedToSaveAKeyThatAFailedBackupHasLeft(t *testing.T) {
	for _, tt := range []struct {
		name, answers string
		madeKey       bool
	}{
		{"a second attempt passes", "y|/mnt/usb|y|||", true},
		{"the owner goes on", "n|||", true},
		{"the folder is refused before there is a key", "n||", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, publicURL)
			f.failures = []string{"setup --backups"}
			if tt.madeKey {
				f.before = func(command) { f.apply("setup --backups", []string{"/mnt/usb"}) }
			}
			err := f.converse(t.Context(), typed("|n|n|/mnt/usb|y|"+tt.answers))
			if asked := strings.Contains(f.out.String(), "Save the recovery key"); err != nil || asked != tt.madeKey {
				t.Errorf("got %v, and asked to save the key: %v, want %v\n%s", err, asked, tt.madeKey, &f.out)
			}
		})
	}
}
