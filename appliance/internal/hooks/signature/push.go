package signature

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// Push is a forge's report that branches or tags have moved, or were created or deleted.
type Push struct {
	Repository string   // differs between repositories
	Refs       []string // only Bitbucket reports several at once
	// ID is the id of the event if its forge keeps that in a resend. Otherwise it is "", and only the body shows a resend.
	ID string
}

// pushBody has the fields of the pushes of all forges.
type pushBody struct {
	Ref        string
	ProjectID  json.RawMessage `json:"project_id"` // GitLab
	Project    repository      // GitLab
	Repository repository
	Changes    []struct { // Bitbucket Data Center
		RefID string
		Ref   struct{ ID string }
	}
	Push struct { // Bitbucket Cloud; New is null for a deleted ref
		Changes []struct{ New, Old struct{ Type, Name string } }
	}
}

// repository has the fields with which forges name a repository. The ids alone may be equal on two servers.
type repository struct {
	ID       json.RawMessage
	UUID     string
	FullName string `json:"full_name"`
	Path     string `json:"path_with_namespace"`
	HTMLURL  string `json:"html_url"`
	WebURL   string `json:"web_url"`
}

// PushOf returns the push that a request of GitHub, Gitea, Forgejo, GitLab or Bitbucket reports. It has no refs for any other
// request. Nothing proves the sender.
func PushOf(r webhook.Request) (p Push) {
	first := func(names ...string) (value string) {
		for _, name := range names {
			found, _ := header(r, name) // a missing one is empty
			value = cmp.Or(value, found)
		}
		return value
	}
	eventType := first("X-GitHub-Event", "X-Gitea-Event", "X-Forgejo-Event", "X-Gitlab-Event", "X-Event-Key")
	if eventType == "System Hook" { // GitLab sends all events of a server under this name
		eventType, _ = eventfilter.DocumentOf(r.Body).Find([]string{"event_name"})
	}
	var body pushBody
	if !IsPush(eventType) || json.Unmarshal(eventfilter.DocumentOf(r.Body), &body) != nil {
		return p
	}
	if first("X-Gitea-Delivery", "X-Forgejo-Delivery") == "" { // these two draw a new id for a resend, also in GitHub's header
		p.ID = first("X-GitHub-Delivery", "Idempotency-Key")
	}
	p.Repository, p.Refs = fmt.Sprintf("%q %q %q", body.ProjectID, body.Project, body.Repository), body.refs()
	return p
}

func (b pushBody) refs() []string {
	refs := []string{b.Ref}
	for _, c := range b.Changes {
		refs = append(refs, cmp.Or(c.RefID, c.Ref.ID))
	}
	for _, c := range b.Push.Changes {
		if ref := cmp.Or(c.New, c.Old); ref.Name != "" {
			refs = append(refs, ref.Type+" "+ref.Name)
		}
	}
	return slices.DeleteFunc(refs, func(ref string) bool { return ref == "" })
}
