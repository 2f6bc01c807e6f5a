//go:build slow

package e2e

import (
	"net/http"
	"path/filepath"
	"testing"
)

func TestOpenPayloadAcknowledgesWhenAllIsFull(t *testing.T) {
	t.Parallel()
	disk, server := mountTmpfs(t), startRedis(t)
	onDisk := newRelay(t, withOpenPayload, "HOLDMAIL_DISK_FLOOR=0")
	onDisk.Dir = filepath.Join(disk, "data")
	onDisk.start(t)
	for r, fillUp := range map[*relay]func(){
		onDisk: func() { fill(t, filepath.Join(disk, "other")) },
		startSharingOn(t, server, 1, withOpenPayload)[0]: func() { server.Do(t, "CONFIG", "SET", "maxmemory", "8mb") },
	} {
		ann := withCacheAt(t, r)
		all := []string{ann.envelope(8<<20, nil)}
		r.mustRelay(t, "accepted", all...)
		fillUp()
		for _, size := range []int{100_000, 100} {
			accepted, refusal := relayUntilRefused(t, r, ann, size)
			wantCode(t, refusal, http.StatusInsufficientStorage, "storage_full")
			all = append(all, accepted...)
		}
		r.mustRelay(t, "accepted", all[0]) // a repeat needs no space
		ann.change(t, r, "UpdateRootPubkey", extra{"new_root_pubkey": newPayloadOwner().publicKey()})
		ann.cache(r).want(t, all...)
		ann.cache(r).acknowledgeAll(t)
		r.mustRelay(t, "accepted", ann.envelope(1<<20, nil))
	}
}

func TestOpenPayloadMovesWithABackupAndToRedisAndBack(t *testing.T) {
	t.Parallel()
	env := []string{withOpenPayload, "HOLDMAIL_PUBLIC_URL=" + sharedName(t)}
	first, restored, last, server := startRelay(t, env...), newRelay(t, env...), newRelay(t, env...), startRedis(t)
	ann := withCacheAt(t, first)
	set, _ := ann.chunks(4, 600<<10)
	first.mustRelay(t, "staged", set[0])
	backup := filepath.Join(t.TempDir(), "backup")
	mustRun(t, first.command("backup", backup))
	mustRun(t, restored.command("restore", backup))
	mustRun(t, restored.command("migrate", "--from", restored.Dir, "--to", server.URL))
	for i, r := range startSharingOn(t, server, 2, withOpenPayload) {
		r.mustRelay(t, "staged", set[1+i])
		r.stop(t)
	}
	mustRun(t, last.command("migrate", "--from", server.URL, "--to", last.Dir))
	last.start(t)
	last.mustRelay(t, "chunk_set_delivered", set[3])
	last.stop(t)
	mustRun(t, last.command("migrate", "--from", server.URL, "--to", last.Dir, "--remove-source"))
	last.start(t)
	ann.cache(last).want(t, set...)
}
