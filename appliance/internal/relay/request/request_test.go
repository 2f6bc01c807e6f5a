package request_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit/membudget"
)

func TestEachRequestHasAnInfoOfItsOwn(t *testing.T) {
	conn, peer := net.Pipe()
	defer conn.Close()
	defer peer.Close()
	listener := source.Listener{Name: "tcp"}
	ctx := request.NewContext(t.Context(), &request.Info{Listener: listener})
	ctx = request.ConnContext(ctx, conn)

	memory := membudget.NewBudget(1).Open(nil)
	for range 2 {
		h := request.Begin(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			info := request.Of(r)
			if info.Listener != listener || info.Conn != conn || info.Memory != nil {
				t.Errorf("Info = %+v, want only the listener and the connection", info)
			}
			info.Memory = memory
			if request.FromContext(r.Context()).Memory != memory {
				t.Error("a handler does not see the field that an earlier one set")
			}
		}))
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil).WithContext(ctx))
	}
}

func TestIdentify(t *testing.T) {
	h := request.Identify(&source.Rules{IPv6Bits: 64})(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if got := request.Of(r).Source.Name(); got != "203.0.113.9/32" {
			t.Errorf("source %s, want 203.0.113.9/32", got)
		}
	}))
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.RemoteAddr = "203.0.113.9:4000"
	request.Begin(h).ServeHTTP(httptest.NewRecorder(), r)
}

func TestAContextWithoutInfoCountsNothing(t *testing.T) {
	if err := request.FromContext(t.Context()).Memory.Reserve(1 << 60); err != nil {
		t.Errorf("Reserve = %v, want nil", err)
	}
}
