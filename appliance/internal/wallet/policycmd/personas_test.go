package policycmd

import (
	"context"
	"net/http"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestTheMainPolicyNamesThePersonasThatReplaceIt(t *testing.T) {
	o := newOwner(t)
	o.answers["report"] = answer{http.StatusOK, `{"stayingPersonas":["work","x; rm -r"],"forwardingPersonas":["club","work"]}`}
	show, asJSON := policyShow{policyFlags: o.flags}.Run, policyShow{o.flags, true}.Run
	_, said := printed(t, show)
	wallettest.WantSaid(t, said, "")

	record := o.record(t, simple.Delivery{Refuse: []string{"ads"}})
	o.answers["policy"] = answer{http.StatusOK, record}
	set := policySet{o.flags, wallettest.WriteFile(t, "policy.json", record)}.Run
	for _, run := range []func(context.Context) error{show, asJSON, set, policyArchive{o.flags}.Run} {
		_, said = printed(t, run)
		wallettest.WantSaid(t, said, "that they accept: club, work;")
	}
	_, said = printed(t, policyNone{o.flags}.Run)
	wallettest.WantSaid(t, said, "")

	o.answers["report"] = answer{http.StatusOK, "{}"}
	_, said = printed(t, show)
	wallettest.WantSaid(t, said, "")
}

func TestAPersonaFromAFileSaysThatItReplacesTheMainPolicy(t *testing.T) {
	k := newKeeper(t)
	set := k.file(t, "work", simple.Delivery{Archive: true}.Rules()...)
	wallettest.WantSaid(t, k.run(t, set), "")
	wallettest.WantSaid(t, k.run(t, policyRefuse{k.flags, "ads"}, set), "replace your main policy")
}
