package recovery

import (
	"cmp"
	"crypto/ed25519"
	"crypto/sha3"
	"crypto/sha512"
	"encoding/base32"
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/backupstate"
	"github.com/holdmail/holdmail/appliance/status"
)

// newService returns the name and the key file of an onion service, as Tor writes them.
func newService(seed byte) (name string, key []byte) {
	secret := slices.Repeat([]byte{seed}, ed25519.SeedSize)
	public := ed25519.NewKeyFromSeed(secret)[ed25519.SeedSize:]
	sum := sha3.Sum256(slices.Concat([]byte(".onion checksum"), public, []byte{3}))
	expanded := sha512.Sum512(secret)
	expanded[0] &= 248
	expanded[31] = expanded[31]&127 | 64
	name = strings.ToLower(base32.StdEncoding.EncodeToString(slices.Concat(public, sum[:2], []byte{3}))) + ".onion"
	return name, append([]byte(keyHeader), expanded[:]...)
}

func TestABackupClaimsAnAddressOnlyWithItsKey(t *testing.T) {
	name, key := newService(1)
	otherName, otherKey := newService(2)
	// Tor has derived this name from this key. Its scalar is not clamped, as after a search for a name with a chosen beginning.
	const chosenName = "7tlsqryuzkt2bkg4jbebczw2qla6rc2bxpqylmegyiq4ysmp2bmmg5yd.onion"
	chosenKey, _ := hex.AppendDecode([]byte(keyHeader), []byte("efa44f200e7ba87fc748205320bbf1b7164ef74e815bab7448d1e56eed9a910b"+
		"173678cf4cfd9f2fddc6ca67edb37ac75d5e396630fc77e3b5ef53dd0ce595ef"))
	for what, tt := range map[string]struct {
		hostname string
		key      []byte
		want     string
	}{
		"its key":                       {name, key, name},
		"a key that is not clamped":     {chosenName, chosenKey, chosenName},
		"no key":                        {name, nil, ""},
		"a key that is cut off":         {name, key[:70], ""},
		"another key beside its name":   {name, otherKey, ""},
		"another key with its own name": {otherName, otherKey, ""},
	} {
		folder := t.TempDir()
		for file, text := range map[string][]byte{onionName: []byte(tt.hostname + "\n"), onionKey: tt.key} {
			if err := os.WriteFile(filepath.Join(folder, file), text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		c, err := Relay{Config: config.Config{OnionName: cmp.Or(tt.want, name), DataFolder: t.TempDir()}, OnionFolders: []string{folder}}.Gather(true)
		if m := c.Manifest; err != nil || m.Onion != tt.want || (len(m.Missing) == 0) != (tt.want != "") {
			t.Errorf("%s: the backup claims %q and lacks %v (%v), want %q", what, m.Onion, m.Missing, err, tt.want)
		}
	}
}

func TestSavedKeysKnowFromWhichBackupAKeyIsMissing(t *testing.T) {
	first, _ := newService(1)
	second, _ := newService(2)
	s := SavedKeys{Folder: t.TempDir()}
	lastKey := func(name string) {
		if err := os.WriteFile(filepath.Join(s.Folder, lastKeyFile), []byte(name+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	add := func(name string) {
		if err := s.Add(name); err != nil {
			t.Fatal(err)
		}
		lastKey(name)
	}
	wantFrom := func(next, want int) {
		t.Helper()
		if got, err := s.LacksFrom(first, next); got != want || err != nil {
			t.Errorf("LacksFrom(%d) = %d, %v; want %d", next, got, err, want)
		}
	}
	lastKey(first) // an earlier release writes only this file
	if !s.Has(first) || s.Has(second) {
		t.Errorf("Has = %v and %v, want only the first name", s.Has(first), s.Has(second))
	}
	add(second)
	if !s.Has(first) {
		t.Error("a backup of another key has ended the record of the first")
	}
	wantFrom(5, 5)
	wantFrom(6, 5)
	add(first)
	wantFrom(8, 8)
	wantFrom(2, 2)
}

func TestRotationKnowsEachKeyThatTheRelayCountsAsSaved(t *testing.T) {
	const first, second = "p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion", "2gzyxa5ihm7nsggfxnu52rck2vv4rvmdlkiu3zzui5du4xyclen53wid.onion"
	c := config.Config{DataFolder: t.TempDir(), OnionName: first}
	keys := SavedKeys{Folder: c.DataFolder}
	expect := func(when string, saved bool) {
		t.Helper()
		if got := backupstate.UnsavedOnion(c.DataFolder, c.OnionName) == ""; got != saved || !keys.Has(first) {
			t.Errorf("%s: the relay counts the key as saved: %t, and rotation: %t; want %t and true", when, got, keys.Has(first), saved)
		}
	}
	if err := backupstate.Record(c.DataFolder, status.Backup{}, first); err != nil {
		t.Fatal(err)
	}
	expect("after a backup", true)
	if err := cmp.Or(keys.Add(second), backupstate.Record(c.DataFolder, status.Backup{}, second)); err != nil {
		t.Fatal(err)
	}
	expect("after a backup with another key, which may have replaced the first", false)
}
