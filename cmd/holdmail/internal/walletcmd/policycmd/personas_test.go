package policycmd

import (
	"context"
	"net/http"
	"testing"

	"github.com/holdmail/holdmail/appliance/policy/simple"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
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

func TestAPersonaThatAcceptsMailSaysThatTheMainRulesDoNotApply(t *testing.T) {
	o := newOwner(t)
	o.flags.Persona = "work"
	_, said := printed(t, policyArchive{o.flags}.Run)
	wallettest.WantSaid(t, said, "")

	o.answers["policy"] = answer{http.StatusOK, o.record(t, simple.Delivery{Refuse: []string{"ads"}})}
	_, said = printed(t, policyArchive{o.flags}.Run)
	wallettest.WantSaid(t, said, "refusals of your main policy do not apply")
	for _, run := range []func(context.Context) error{policyRefuse{o.flags, "ads"}.Run, policyNone{o.flags}.Run} {
		_, said = printed(t, run)
		wallettest.WantSaid(t, said, "")
	}
}
