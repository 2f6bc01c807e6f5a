package hookfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/storage/fsynctest"
)

func TestANewHookIsSynced(t *testing.T) {
	fsynctest.Check(t, fsynctest.Case{
		Name: "AppendLine",
		Want: []string{"hooks", "."},
		Prepare: func(t *testing.T, folder string) func() error {
			return func() error { return AppendLine(filepath.Join(folder, "hooks"), "line") }
		},
	})
}

func TestSecretsThatOthersCanReadAreAProblem(t *testing.T) {
	hooks, h := filepath.Join(t.TempDir(), "hooks"), pull.Hook{Name: "shop", Verify: "stripe"}
	if err := errors.Join(WriteSecrets(hooks, h, []string{"s"}), CheckSecrets(hooks, h), os.Chmod(SecretsFile(hooks, h), 0o640)); err != nil {
		t.Fatal(err)
	}
	if err := CheckSecrets(hooks, h); err == nil || !strings.Contains(err.Error(), "other users can read") {
		t.Errorf("got %v, want that other users can read the file", err)
	}
}

func TestSecretsStayWhileAnotherHookUsesTheirFile(t *testing.T) {
	hooks, shop, other := filepath.Join(t.TempDir(), "hooks"), pull.Hook{Name: "shop", Verify: "stripe"}, pull.Hook{Name: "other", Verify: "stripe"}
	err := errors.Join(WriteSecrets(hooks, shop, []string{"s"}), os.Symlink(SecretsFile(hooks, shop), SecretsFile(hooks, other)))
	if err := errors.Join(err, RemoveSecrets(hooks, shop, []pull.Hook{other})); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadSecrets(hooks, other); err != nil || len(got) != 1 {
		t.Errorf("the other hook has the secrets %q, %v; want one", got, err)
	}
}
