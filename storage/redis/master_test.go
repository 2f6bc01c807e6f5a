package redis

import (
	"io"
	"testing"
	"time"
)

func TestWhichSentinelIsBelieved(t *testing.T) {
	old, next := report{master: "a", epoch: 1, listed: 2, healthy: 2}, report{master: "b", epoch: 2, listed: 2, healthy: 1}
	fewer, down := report{master: "a", epoch: 1, listed: 2, healthy: 1}, answer{err: io.EOF}
	for _, tt := range []struct {
		name       string
		answers    []answer
		last, want report
	}{
		{"the latest failover counts", []answer{{report: old}, {report: old}, {report: next}}, old, next},
		{"without epochs, the latest change", []answer{{report: report{master: "a"}}, {report: report{master: "b"}, switched: 1}}, report{}, report{master: "b"}},
		{"a replica is healthy if one says so", []answer{{report: fewer}, {report: old}, down}, old, old},
		{"a majority can give up a replica", []answer{{report: fewer}, {report: fewer}, down}, old, fewer},
		{"a minority cannot", []answer{{report: fewer}, down, down}, old, old},
		{"a minority cannot undo a failover", []answer{{report: old}, down, down}, next, next},
		{"a minority can report one", []answer{{report: next}, down, down}, old, next},
		{"one that lists the replicas is enough", []answer{{report: report{master: "a", epoch: 1, unlisted: io.EOF}}, {report: old}}, report{}, old},
		{"none answers", []answer{down, down}, old, old},
	} {
		if got := combine(tt.answers, tt.last); got != tt.want {
			t.Errorf("%s: %+v; want %+v", tt.name, got, tt.want)
		}
	}
}

func TestReplicaThatLeavesIsMissedUntilTheSentinelsCanNameIt(t *testing.T) {
	var c census
	a, b := newTerm("a"), newTerm("b")
	for _, step := range []struct {
		term       *term
		at         time.Duration
		live, want int
	}{
		{a, 0, 2, 2}, {a, time.Hour, 2, 2}, {a, time.Hour + censusMemory, 1, 2}, {a, time.Hour + censusMemory + 1, 1, 1},
		{b, time.Hour + censusMemory + 2, 0, 0},
	} {
		if c.count(step.term, step.live, time.Unix(0, 0).Add(step.at), censusMemory); c.peak != step.want || !c.ever {
			t.Errorf("after %v: %+v; want a peak of %d", step.at, c, step.want)
		}
	}
}

func TestOnlyReplicasThatReportAreLive(t *testing.T) {
	info := map[string]string{
		"slave0": "ip=::1,port=1,state=online,offset=9,lag=0",
		"slave1": "ip=::1,port=2,state=wait_bgsave,offset=0,lag=0",
		"slave2": "ip=::1,port=3,state=online,offset=1,lag=20",
		"slave3": "ip=::1,port=4,state=online,offset=9,lag=1,type=replica",
	}
	if got := liveReplicas(info); got != 2 {
		t.Errorf("%d replicas are live; want 2", got)
	}
}
