package wholebackup

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func newKey(t *testing.T) RecoveryKey {
	t.Helper()
	key, err := NewRecoveryKey()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func sample(t *testing.T, database string, keys ...PublicKey) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := Write(&b, Manifest{Host: "pi"}, Files{"a/b": []byte("secret"), "c": []byte("more")}, strings.NewReader(database), keys); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func read(backup []byte, database io.Writer, keys ...RecoveryKey) (*Reader, error) {
	r, err := Open(bytes.NewReader(backup), keys)
	if err != nil {
		return nil, err
	}
	return r, r.Finish(database)
}

func TestEachKeyOpensWhatWasWritten(t *testing.T) {
	ann, bob, mail := newKey(t), newKey(t), strings.Repeat("mail", 50_000)
	backup := sample(t, mail, ann.Public(), bob.Public())
	if bytes.Contains(backup, []byte("secret")) || KindOf(backup) != Encrypted {
		t.Error("the backup is not encrypted")
	}
	for _, key := range []RecoveryKey{ann, bob} {
		var database strings.Builder
		r, err := read(backup, &database, key)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(Files{"a/b": []byte("secret"), "c": []byte("more")}, r.Files); diff != "" || database.String() != mail || r.Manifest.Host != "pi" {
			t.Errorf("got %d bytes of mail and %+v; files: %s", database.Len(), r.Manifest, diff)
		}
	}
	if _, err := read(backup, io.Discard, newKey(t)); !errors.Is(err, ErrWrongKey) {
		t.Errorf("with another key: %v, want ErrWrongKey", err)
	}
}

func TestEveryCutAndEveryChangeIsNoticed(t *testing.T) {
	key := newKey(t)
	backup := sample(t, strings.Repeat("mail", 20_000), key.Public())
	for at := 1; at < len(backup); at += 1 + at/20 {
		if _, err := read(backup[:at], io.Discard, key); !errors.Is(err, ErrDamaged) {
			t.Errorf("cut at %d: %v, want ErrDamaged", at, err)
		}
		changed := bytes.Clone(backup)
		changed[len(backup)-at] ^= 1
		if _, err := read(changed, io.Discard, key); err == nil {
			t.Errorf("a change %d bytes before the end is not noticed", at)
		}
	}
}

func TestChecksumsProtectABackupWithoutEncryption(t *testing.T) {
	backup := sample(t, "the mail")
	for _, content := range []string{"secret", "the mail"} {
		if _, err := read(bytes.Replace(backup, []byte(content), []byte(strings.ToUpper(content)), 1), io.Discard); !errors.Is(err, ErrDamaged) {
			t.Errorf("%q changed: %v, want ErrDamaged", content, err)
		}
	}
	for at := 0; at <= bytes.Index(backup, []byte("the mail")); at += 256 {
		if _, err := read(backup[:at], io.Discard); !errors.Is(err, ErrDamaged) {
			t.Errorf("cut at %d: %v, want ErrDamaged", at, err)
		}
	}
}

func TestManifestsThatAreRefused(t *testing.T) {
	for want, all := range map[string][]Manifest{
		"a newer version": {{Format: 2}},
		"not written by":  {{}},
		"exceed 64 MiB":   {{Format: 1, Entries: []Entry{{Name: "a", Bytes: 40 << 20}, {Name: "b", Bytes: 40 << 20}}}},
		"never writes": {
			{Format: 1, Entries: []Entry{{Name: "../a"}}},
			{Format: 1, Entries: []Entry{{Name: "data/../../a"}}},
			{Format: 1, Entries: []Entry{{Name: "/etc/a"}}},
			{Format: 1, Entries: []Entry{{Name: "a\nb"}}},
			{Format: 1, Entries: []Entry{{Name: "a"}, {Name: "a"}}},
			{Format: 1, Entries: []Entry{{Name: "a", Bytes: -1}}},
			{Format: 1, Entries: []Entry{{Name: Database}, {Name: "a"}}},
		},
	} {
		for _, m := range all {
			if err := m.validate(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%+v: %v, want %q", m, err, want)
			}
		}
	}
}

func TestARecoveryKeyIsFoundAsPeopleKeepIt(t *testing.T) {
	key := newKey(t)
	s := key.Secret()
	for _, text := range []string{s, strings.ToLower(s), "# public key: " + string(key.Public()) + "\n" + s + "\n", `key: "` + s + `" for the Pi`, s[:30] + "\n  " + s[30:50] + " " + s[50:] + "\nmore"} {
		if keys, err := FindRecoveryKeys(text); err != nil || len(keys) != 1 || keys[0].Secret() != s {
			t.Errorf("%q: %v, want the key", text, err)
		}
	}
	for text, want := range map[string]string{"": "no recovery key", s[:60]: "contains a typo", s[:20] + "B" + s[21:]: "contains a typo", string(key.Public()): "public key"} {
		if _, err := FindRecoveryKeys(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	if err := new(PublicKey).UnmarshalText([]byte(s)); err == nil || strings.Contains(err.Error(), s) {
		t.Errorf("a recovery key as a public key: %v, want an error without it", err)
	}
}

// failingOnce fails the write with the number at, from 1.
type failingOnce struct{ at, writes int }

func (f *failingOnce) Write(p []byte) (int, error) {
	f.writes++
	if f.writes == f.at {
		return 0, io.ErrClosedPipe
	}
	return len(p), nil
}

func TestEachFailedWriteFailsTheBackup(t *testing.T) {
	for _, keys := range [][]PublicKey{nil, {newKey(t).Public()}} {
		for at, failed := 1, true; failed; at++ {
			to := &failingOnce{at: at}
			err := Write(to, Manifest{}, Files{"key": []byte("secret")}, bytes.NewReader(make([]byte, 100_000)), keys)
			failed = to.writes >= at
			if (err != nil) != failed {
				t.Errorf("%d keys, write %d of %d fails: got %v", len(keys), at, to.writes, err)
			}
		}
	}
}

type unreadable struct{ io.Seeker }

func (unreadable) Read([]byte) (int, error) { return 0, errors.New("bad sector") }

func TestABackupThatCouldNotBeRestoredIsNotBegun(t *testing.T) {
	var to bytes.Buffer
	for want, err := range map[string]error{
		"never writes":   Write(&to, Manifest{}, Files{"../key": nil}, nil, nil),
		"too many files": Write(&to, Manifest{Host: strings.Repeat("a", maxManifest)}, nil, nil, nil),
		"bad sector":     Write(&to, Manifest{}, nil, unreadable{}, nil),
		"age1typo":       Write(&to, Manifest{}, nil, nil, []PublicKey{newKey(t).Public(), "age1typo"}),
		"not an age":     new(PublicKey).UnmarshalText([]byte("age1typo")),
	} {
		if err == nil || !strings.Contains(err.Error(), want) || to.Len() > 0 {
			t.Errorf("got %v and %d bytes, want %q and none", err, to.Len(), want)
		}
	}
}

func TestAnArchiveMustAgreeWithItsManifest(t *testing.T) {
	const block = 512 // each small file has one for its header and one for its content, and two end the archive
	backup := sample(t, "the mail")
	end := len(backup) - 2*block
	database := backup[end-2*block : end]
	for want, changed := range map[string][]byte{
		"not a whole backup":        database,
		"is not in its manifest":    slices.Concat(backup[:end], database),
		"differs from its manifest": slices.Concat(backup[:end-4*block], database),
		ErrDamaged.Error():          backup[:end+1],
		ErrWrongKey.Error():         sample(t, "the mail", newKey(t).Public()),
	} {
		if _, err := read(changed, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
