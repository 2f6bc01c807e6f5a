package redis

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
)

func TestWhichSentinelIsBelieved(t *testing.T) {
	old, next := report{master: "a", epoch: 1, listed: 2, healthy: 2}, report{master: "b", epoch: 2, listed: 2, healthy: 1}
	fewer, down := report{master: "a", epoch: 1, listed: 2, healthy: 1}, answer{err: io.EOF}
	without := func(replicas ...string) report { return report{master: "a", listed: 2, givenUp: replicas} }
	for _, tt := range []struct {
		name       string
		answers    []answer
		last, want report
	}{
		{"the latest failover counts", []answer{{report: old}, {report: old}, {report: next}}, old, next},
		{"without epochs, the latest change", []answer{{master: "a"}, {master: "b", switched: 1}}, report{}, report{master: "b"}},
		{"a replica is healthy if one says so", []answer{{report: fewer}, {report: old}, down}, old, old},
		{"a majority can give up a replica", []answer{{report: fewer}, {report: fewer}, down}, old, fewer},
		{"a minority cannot", []answer{{report: fewer}, down, down}, old, old},
		{"a minority cannot undo a failover", []answer{{report: old}, down, down}, next, next},
		{"a minority can report one", []answer{{report: next}, down, down}, old, next},
		{"one that lists the replicas is enough", []answer{{master: "a", epoch: 1, unlisted: io.EOF}, {report: old}}, report{}, old},
		{"a replica is given up if all say so", []answer{{report: without("x", "y")}, {report: without("y")}, down}, old, without("y")},
		{"and not by a minority", []answer{{report: without("x", "y")}, down, down}, without("y"), report{master: "a", listed: 2, healthy: 1, givenUp: []string{"y"}}},
		{"nor by a minority at the start", []answer{{report: without("x")}, down, down}, report{}, report{master: "a", listed: 2, healthy: 2}},
		{"none answers", []answer{down, down}, old, old},
	} {
		if got := combine(tt.answers, tt.last); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: %+v; want %+v", tt.name, got, tt.want)
		}
	}
}

func TestReplicaThatLeavesIsMissedUntilTheSentinelsCanNameIt(t *testing.T) {
	var c replicaHistory
	a, b := newTerm("a"), newTerm("b")
	for _, step := range []struct {
		name          string
		term          *term
		at            time.Duration
		live, givenUp string
		want          int
	}{
		{"both are live", a, 0, "x y", "", 2},
		{"one that is given up still confirms writes", a, time.Hour, "x y", "y", 2},
		{"one may have been promoted", a, time.Hour + replicaMemory, "x", "", 2},
		{"another one is given up", a, time.Hour + replicaMemory, "x", "z", 2},
		{"it is given up, so it is not promoted", a, time.Hour + replicaMemory, "x", "y", 1},
		{"the Sentinels would have named it", a, time.Hour + replicaMemory + 1, "x", "", 1},
		{"a new master", b, time.Hour + replicaMemory + 2, "", "", 0},
	} {
		c.update(step.term, strings.Fields(step.live), time.Unix(0, 0).Add(step.at), replicaMemory)
		if got := c.needed(strings.Fields(step.givenUp)); got != step.want || !c.ever {
			t.Errorf("%s: %d of %+v are needed; want %d", step.name, got, c, step.want)
		}
	}
}

func TestCallThatAFailoverEndsIsNoOutage(t *testing.T) {
	var log bytes.Buffer
	s := &Store{log: slog.New(slog.NewTextHandler(&log, nil))}
	if err := s.explain(errReplaced); !errors.Is(err, storage.ErrUnavailable) || log.Len() > 0 {
		t.Errorf("%v; want %v, and an empty log:\n%s", err, storage.ErrUnavailable, &log)
	}
}

func TestOnlyReplicasThatReportAreLive(t *testing.T) {
	info := map[string]string{
		"slave0": "ip=::1,port=1,state=online,offset=9,lag=0",
		"slave1": "ip=::1,port=2,state=wait_bgsave,offset=0,lag=0",
		"slave2": "ip=::1,port=3,state=online,offset=1,lag=20",
		"slave3": "ip=::1,port=4,state=online,offset=9,lag=1,type=replica",
	}
	if got := liveReplicas(info); !slices.Equal(got, []string{"[::1]:1", "[::1]:4"}) {
		t.Errorf("%q are live; want the first and the last", got)
	}
}
