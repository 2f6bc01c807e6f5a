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

func TestAServerIsNotJudgedWhileItLoadsItsData(t *testing.T) {
	for loading, wantErr := range map[string]bool{"0": false, "1": true} {
		if _, err := inspect(infoConn{text: "role:master\r\naof_enabled:0\r\nloading:" + loading}); (err != nil) != wantErr {
			t.Errorf("with loading:%s, the error is %v", loading, err)
		}
	}
}
