package redis

import (
	"testing"

	"github.com/gomodule/redigo/redis"
)

// infoConn answers every command with one text.
type infoConn struct {
	redis.Conn
	text string
}

func (c infoConn) Do(string, ...any) (any, error) { return c.text, nil }

func (infoConn) Err() error { return nil }

func TestAServerIsNotJudgedWhileItLoadsItsData(t *testing.T) {
	for loading, wantErr := range map[string]bool{"0": false, "1": true} {
		if _, err := inspect(infoConn{text: "role:master\r\naof_enabled:0\r\nloading:" + loading}); (err != nil) != wantErr {
			t.Errorf("with loading:%s, the error is %v", loading, err)
		}
	}
}

func TestAFailedFirstAppendOnlyFileCountsAsNone(t *testing.T) {
	for size, want := range map[string]bool{"0": false, "88": true} {
		if got := hasAppendOnly(map[string]string{"aof_enabled": "1", "aof_last_bgrewrite_status": "err", "aof_base_size": size}); got != want {
			t.Errorf("with a file of %s bytes, hasAppendOnly = %v", size, got)
		}
	}
}

func TestOnlyARestartOrAFailoverCountsAsALoss(t *testing.T) {
	for change, want := range map[string]bool{"": false, "master_replid:b": false, "run_id:2": true, "master_replid:b\nmaster_replid2:a": true} {
		var s Store
		for _, more := range []string{"", change} {
			now, err := inspect(infoConn{text: "role:master\nrun_id:1\nmaster_replid:a\nmaster_replid2:000\n" + more})
			if err != nil {
				t.Fatal(err)
			}
			s.replaceServer(&now)
		}
		if got := !s.lastLoss.at.IsZero(); got != want {
			t.Errorf("%q counts as a loss: %v, want %v", change, got, want)
		}
	}
}
