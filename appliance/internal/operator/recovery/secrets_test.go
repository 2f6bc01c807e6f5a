package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeFile writes a file and its folders, and returns its path.
func writeFile(t testing.TB, folder, name, text string) string {
	t.Helper()
	path := filepath.Join(folder, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(text), 0o600))
	t.Cleanup(func() { os.Remove(path) })
	return path
}

func withDropIn(t testing.TB, line string) Relay {
	return Relay{DropIns: []string{writeFile(t, t.TempDir(), "holdmail.service.d/mine.conf", "[Service]\n"+line+"\n")}}
}

func withKey(path string) (r Relay) {
	r.Config.HTTPS.KeyFile = path
	return r
}

func withAuthority(path string) (r Relay) {
	r.Config.HTTPS.CAFile = path
	return r
}

func TestOnlyAnEncryptedBackupHasSecrets(t *testing.T) {
	const text = "open-sesame"
	file := writeFile(t, installed.Path("/etc/credstore"), "codes", text)
	for name, r := range map[string]Relay{
		"a key":                   withKey(file),
		"a certificate and a key": withAuthority(writeFile(t, t.TempDir(), "both", "PRIVATE KEY "+text)),
		"a drop-in":               withDropIn(t, "ExecStartPre=/bin/unlock "+text),
	} {
		r.Config.DataFolder = t.TempDir()
		for _, encrypted := range []bool{true, false} {
			c, err := r.Gather(encrypted)
			has := strings.Contains(fmt.Sprintf("%s", c.Files), text)
			if err != nil || has != encrypted || (c.Manifest.Missing == nil) != encrypted {
				t.Errorf("%s, encrypted %v: saved = %v, missing %v, %v; want saved = %[2]v", name, encrypted, has, c.Manifest.Missing, err)
			}
		}
	}
}

func TestAnUnencryptedBackupHasTheSetupCodes(t *testing.T) {
	const code = "hm1.KEY.HASH"
	file := writeFile(t, installed.Path("/etc/credstore"), "codes", code)
	writeFile(t, installed.Path(credentialFolder), credentialName, code)
	for name, r := range map[string]Relay{
		"a setting":               {Settings: setupVariable + "=" + code + "\n"},
		"a credential in place":   withDropIn(t, "SetCredential=relay-setup:"+code),
		"a credential by path":    withDropIn(t, "LoadCredential=relay-setup:"+file),
		"a credential by name":    withDropIn(t, "LoadCredential=relay-setup:codes"),
		"an encrypted credential": withDropIn(t, "LoadCredentialEncrypted=relay-setup"),
	} {
		r.Config.DataFolder = t.TempDir()
		if c, err := r.Gather(false); err != nil || !strings.Contains(fmt.Sprintf("%s", c.Files), code) {
			t.Errorf("%s: the backup has %s, %v; want the code", name, c.Files, err)
		}
	}
}

func TestAKeyThatCannotBeSavedMakesTheBackupIncomplete(t *testing.T) {
	data := t.TempDir()
	missing, link, pipe, large := filepath.Join(data, "missing"), filepath.Join(data, "link"), filepath.Join(data, "pipe"), writeFile(t, data, "large", "")
	must(t, os.Symlink(writeFile(t, t.TempDir(), "other", "text"), link))
	must(t, syscall.Mkfifo(pipe, 0o600))
	must(t, os.Truncate(large, wholebackup.MaxBytes/2+1))
	for name, r := range map[string]Relay{
		"a missing key":                 withKey(missing),
		"a link out of the data folder": withKey(link),
		"a named pipe":                  withKey(pipe),
		"a key that would be cut off":   withKey(large),
		"a missing credential":          withDropIn(t, "LoadCredential=relay-setup:"+missing),
		"a hidden credential":           withDropIn(t, "LoadCredentialEncrypted=relay-setup"),
		"a missing drop-in":             {DropIns: []string{filepath.Join(data, "holdmail.service.d/mine.conf")}},
	} {
		r.Config.DataFolder = data
		if c, err := r.Gather(true); err == nil || len(c.Manifest.Missing) != 1 {
			t.Errorf("%s: got %v, missing %v; want an error and one missing part", name, err, c.Manifest.Missing)
		}
	}
}

func TestPutOnionNeverLosesTheKeyThatWasThere(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "holdmail")
	writeFile(t, folder, onionKey, "old")
	old, restored := wholebackup.Files{onionKey: []byte("old")}, wholebackup.Files{onionKey: []byte("restored")}
	if _, err := PutOnion(folder, wholebackup.Files{strings.Repeat("long", 100): nil}); err == nil || !HasOnion(folder, old) {
		t.Errorf("with a file that cannot be written: got %v, want an error and the old key in place", err)
	}
	kept, err := PutOnion(folder, restored)
	if err != nil || !HasOnion(kept, old) || !HasOnion(folder, restored) {
		t.Errorf("PutOnion = %q, %v; want the old key there, and the restored one in place", kept, err)
	}
}

func TestPutReplacesNoFileThatItCannotKeep(t *testing.T) {
	folder, name := t.TempDir(), strings.Repeat("k", 240) // only the name of its copy is too long
	path := writeFile(t, folder, name, "old")
	if _, err := Put(folder, name, []byte("new"), 0o600); err == nil || !sameContent(path, []byte("old")) {
		t.Errorf("got %v, want an error and the old file", err)
	}
}

func TestAnOnionAddressInThePublicURLCountsForRotation(t *testing.T) {
	want, _ := newService(1)
	if got := OnionAddress(config.Config{PublicURL: "http://" + want + "/"}); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnInvalidCredentialIsKeptForReading(t *testing.T) {
	p := plan(t, wholebackup.Manifest{}, map[string]string{settingsEntry: "", credentialEntry: "mistyped"})
	if got := string(p.ForReading[credentialName]); got != "mistyped" || len(p.NotBack) != 1 {
		t.Errorf("kept %q with the notes %q, want the credential and one note", got, p.NotBack)
	}
}

func TestAnOnionServiceThatIsSavedInPartIsNotClaimed(t *testing.T) {
	name, key := newService(1)
	folder := t.TempDir()
	for file, text := range map[string]string{onionName: name, onionKey: string(key), onionClients + "/a\nb": ""} {
		writeFile(t, folder, file, text)
	}
	c, err := Relay{Config: config.Config{OnionName: name, DataFolder: t.TempDir()}, OnionFolders: []string{folder}}.Gather(true)
	if err == nil || c.Manifest.Onion != "" {
		t.Errorf("the backup claims %q, %v; want no name and an error", c.Manifest.Onion, err)
	}
}

func TestATakeoverNeedsEachKey(t *testing.T) {
	if _, err := withKey(filepath.Join(t.TempDir(), "missing")).PlanTakeover(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want %v", err, fs.ErrNotExist)
	}
}

func TestSetupCodesEndUpInTheSettings(t *testing.T) {
	key, err := seal.NewKey(false)
	must(t, err)
	code := key.Setup().Code()
	takenOver, err := Relay{Settings: setupVariable + "=" + code + "\n"}.PlanTakeover()
	must(t, err)
	for _, p := range []Plan{takenOver, plan(t, wholebackup.Manifest{}, map[string]string{settingsEntry: "", credentialEntry: code})} {
		if !strings.Contains(p.Settings, code) {
			t.Errorf("the settings are %q, want the code", p.Settings)
		}
	}
}

func TestAKeyThatAnotherProgramRenewsStaysInUse(t *testing.T) {
	const setting = "HOLDMAIL_TLS_KEY"
	path := writeFile(t, t.TempDir(), "key.pem", "renewed")
	p := planner{relay: withKey(path), Data: wholebackup.Files{}, backup: Content{
		Manifest: wholebackup.Manifest{Paths: map[string]string{setting: path}}, Files: wholebackup.Files{"files/tls-key.pem": []byte("older")},
	}}
	p.namedFiles()
	if got := installed.FileVariables(p.Settings)[setting]; got != path {
		t.Errorf("the key is %q, want %q", got, path)
	}
}

func TestANeededFileThatCannotBeReadMakesTheBackupIncomplete(t *testing.T) {
	for _, f := range dataFiles() {
		r := Relay{Config: config.Config{DataFolder: t.TempDir()}}
		must(t, os.Symlink(writeFile(t, t.TempDir(), "outside", ""), filepath.Join(r.Config.DataFolder, f.Name)))
		if _, err := r.Gather(true); (err != nil) != (f.Needed || f.Secret) {
			t.Errorf("%s: Gather = %v; want an error: %t", f.Name, err, f.Needed || f.Secret)
		}
	}
}

func TestAKeyThatIsACredentialIsSavedWhileTheRelayIsStopped(t *testing.T) {
	r := withDropIn(t, "LoadCredential=key:"+writeFile(t, t.TempDir(), "key.pem", "open-sesame"))
	r.Config.DataFolder, r.Config.HTTPS.KeyFile = t.TempDir(), filepath.Join(installed.Path(credentialFolder), "key")
	if c, err := r.Gather(true); err != nil || !strings.Contains(fmt.Sprintf("%s", c.Files), "open-sesame") {
		t.Errorf("the backup has %s, %v; want the key", c.Files, err)
	}
}
