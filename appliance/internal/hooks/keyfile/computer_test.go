package keyfile

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"
	"testing"
)

func TestMachineIDs(t *testing.T) {
	const id = "0123456789abcdef0123456789abcdef"
	for text, has := range map[string]bool{id + "\n": true, "": false, "uninitialized\n": false} {
		if c := computerWith(text); (c != Computer{}) != has || strings.Contains(c.ID, id) {
			t.Errorf("%q gives %+v", text, c)
		}
	}
}

func TestKeyFileBelongsToOneComputer(t *testing.T) {
	path := filepath.Join(t.TempDir(), "relay.json")
	if err := Create(path, json.RawMessage(`{"token":"secret"}`), Computer{}); err != nil {
		t.Fatal(err)
	}
	laptop, desktop := Computer{"1", "laptop"}, Computer{"2", "desktop"}
	if bound, err := Check(path, laptop); bound || err != nil {
		t.Errorf("a new file: %v, %v; want it unbound", bound, err)
	}
	for _, own := range []Computer{laptop, desktop} {
		if err := Bind(path, own); err != nil {
			t.Fatal(err)
		}
		for _, c := range []Computer{laptop, desktop, {ID: own.ID, Name: "renamed"}, {}} {
			bound, err := Check(path, c)
			if other := c.ID != "" && c.ID != own.ID; !bound || errors.Is(err, ErrOtherComputer) != other || other && !strings.Contains(err.Error(), own.Name) {
				t.Errorf("bound to %v, on %v: %v, %v", own, c, bound, err)
			}
		}
		var key struct{ Token string }
		if text, err := Read(path); err != nil || json.Unmarshal(text, &key) != nil || key.Token != "secret" {
			t.Errorf("after binding: %s, %v; want the same key", text, err)
		}
	}
}
