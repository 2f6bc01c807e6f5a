package pull_test

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// forge returns a push of a commit. attempt counts the sender's resends.
type forge func(repository int, ref, commit string, attempt int) webhook.Request

func hubBody(repository int, ref, commit string) string {
	return fmt.Sprintf(`{"ref":"refs/heads/%s","after":%q,"repository":{"id":%d}}`, ref, commit, repository)
}

func fromGitHub(repository int, ref, commit string, _ int) webhook.Request {
	return post(hubBody(repository, ref, commit), [2]string{"X-Github-Event", "push"}, [2]string{"X-Github-Delivery", commit})
}

func fromBitbucketCloud(commit string, changes ...string) webhook.Request {
	return post(fmt.Sprintf(`{"push":{"changes":[%s]},"repository":{"uuid":"1"},"commit":%q}`, strings.Join(changes, ","), commit), [2]string{"X-Event-Key", "repo:push"})
}

func forges() map[string]forge {
	newID := func(name, commit string, attempt int) [2]string {
		return [2]string{name, fmt.Sprint(commit, "-", attempt)}
	}
	return map[string]forge{
		"GitHub": fromGitHub,
		"GitHub's form": func(repository int, ref, commit string, attempt int) webhook.Request {
			r := fromGitHub(repository, ref, commit, attempt)
			r.Body = []byte("payload=" + url.QueryEscape(string(r.Body)))
			return r
		},
		"Gitea": func(repository int, ref, commit string, attempt int) webhook.Request {
			return post(hubBody(repository, ref, commit), [2]string{"X-Github-Event", "push"}, newID("X-Github-Delivery", commit, attempt), newID("X-Gitea-Delivery", commit, attempt))
		},
		"GitLab": func(repository int, ref, commit string, attempt int) webhook.Request {
			body := fmt.Sprintf(`{"object_kind":"push","ref":"refs/heads/%s","after":%q,"project_id":%d}`, ref, commit, repository)
			return post(body, [2]string{"X-Gitlab-Event", "Push Hook"}, [2]string{"Idempotency-Key", commit}, newID("X-Gitlab-Event-Uuid", commit, attempt))
		},
		"Bitbucket Cloud": func(repository int, ref, commit string, attempt int) webhook.Request {
			body := fmt.Sprintf(`{"push":{"changes":[{"old":null,"new":{"type":"branch","name":%q,"target":{"hash":%q}}}]},"repository":{"uuid":"{%d}"}}`, ref, commit, repository)
			return post(body, [2]string{"X-Event-Key", "repo:push"}, newID("X-Request-Uuid", commit, attempt))
		},
		"Bitbucket Data Center": func(repository int, ref, commit string, attempt int) webhook.Request {
			body := fmt.Sprintf(`{"changes":[{"refId":"refs/heads/%s","toHash":%q}],"repository":{"id":%d}}`, ref, commit, repository)
			return post(body, [2]string{"X-Event-Key", "repo:refs_changed"}, newID("X-Request-Id", commit, attempt))
		},
	}
}

// deploy has a new pull hand a request to a script. The deliveries with the ids in failing get the status.
func (h *home) deploy(id string, r webhook.Request, status int, failing ...string) {
	h.Helper()
	h.answerWith(status, failing...)
	h.relay.add(h.seal(id, h.now, r))
	h.pullOnceWith(fakeScript{h.handler})
}

// replayToScript is like replay for a script.
func (h *home) replayToScript(s history.Selection) {
	h.Helper()
	_, j := h.newPull(nil)
	log := history.Log{Journal: j, Change: history.ChangeClosed(j), Hooks: h.readHooks}
	_, err := log.Again(h.Context(), s, "")
	if err := cmp.Or(err, j.Close()); err != nil {
		h.Fatal(err)
	}
	h.pullOnceWith(fakeScript{h.handler})
}

func TestAFailedPushNeverRunsAfterALaterOneHasSucceeded(t *testing.T) {
	for name, push := range forges() {
		for _, status := range []int{500, 400} {
			t.Run(fmt.Sprint(name, " ", status), func(t *testing.T) {
				h := newHome(t)
				h.deploy("v1", push(1, "main", "a", 1), status, "v1")
				h.deploy("v2", push(1, "main", "b", 1), status, "v1")
				h.expectStates("v1 superseded, v2 accepted")
				h.handler.got = nil
				h.deploy("resend", push(1, "main", "a", 2), 200)
				h.replayToScript(history.Selection{Failed: true})
				h.expectRuns("")
				h.replayToScript(history.Selection{IDs: []string{"v1"}})
				h.expectRuns("v1")
			})
		}
	}
}

func TestOnlyASuccessAtTheSameRefSupersedes(t *testing.T) {
	for name, push := range forges() {
		t.Run(name, func(t *testing.T) {
			h := newHome(t)
			h.setOptions("paths=/")
			h.deploy("v1", push(1, "main", "a", 1), 400, "v1")
			h.deploy("branch", push(1, "next", "b", 1), 200)
			h.deploy("repository", push(2, "main", "c", 1), 200)
			h.deploy("failure", push(1, "main", "d", 1), 400, "failure")
			elsewhere := push(1, "main", "e", 1)
			elsewhere.URL = "https://relay.example/hooks/secret-id/other"
			h.deploy("path", elsewhere, 200)
			h.expectStates("v1 refused, branch accepted, repository accepted, failure refused, path accepted")
			h.deploy("resend", push(1, "main", "a", 2), 200)
			if got := h.entry(4).Targets[0]; !got.Failed() {
				t.Errorf("after the resend of an older push, the newer one has %+v; want a failure", got)
			}
		})
	}
}

func TestAPushToSeveralRefsIsSupersededOnceEachHasMoved(t *testing.T) {
	const main, next, deleted = `{"new":{"type":"branch","name":"main"}}`, `{"new":{"type":"branch","name":"next"}}`, `{"new":null,"old":{"type":"branch","name":"next"}}`
	h := newHome(t)
	h.deploy("both", fromBitbucketCloud("a", main, next), 400, "both")
	h.deploy("deletion", fromBitbucketCloud("b", deleted), 200)
	h.expectStates("both refused, deletion accepted")
	h.deploy("main", fromBitbucketCloud("c", main), 200)
	h.expectStates("both superseded, deletion accepted, main accepted")
}

func TestAPushToSeveralRefsIsNotRetriedAfterOneHasMoved(t *testing.T) {
	const main, tag = `{"new":{"type":"branch","name":"main"}}`, `{"new":{"type":"tag","name":"v1"}}`
	h := newHome(t)
	h.deploy("both", fromBitbucketCloud("a", main, tag), 500, "both")
	h.deploy("fix", fromBitbucketCloud("b", main), 500, "both")
	h.expectStates("both aside, fix accepted")
	h.handler.got = nil
	h.deploy("resend", fromBitbucketCloud("a", main, tag), 200)
	h.replayToScript(history.Selection{Failed: true})
	h.expectRuns("")
	h.replayToScript(history.Selection{IDs: []string{"both"}})
	h.expectRuns("both")
}

func TestOtherEventsKeepTheirRetries(t *testing.T) {
	h := newHome(t)
	h.deploy("v1", gitHubEvent("v1", "create", "main"), 500, "v1")
	h.deploy("v2", gitHubEvent("v2", "push", "main"), 500, "v1")
	h.expectStates("v1 waiting, v2 accepted")
}

func TestATestSupersedesNoPush(t *testing.T) {
	h := newSite(t, "")
	push := gitHubEvent("v1", "push", "main")
	h.deploy("v1", push, 400, "v1")
	trial, _, err := h.postTrial("push", push.Body)
	if err != nil {
		t.Fatal(err)
	}
	h.deploy("test", trial, 200)
	h.expectStates("v1 refused, test accepted")
}

func TestAReturnToAnOldCommitOnGitHubIsANewPush(t *testing.T) {
	h := newHome(t)
	h.deploy("v1", fromGitHub(1, "main", "a", 1), 400, "v1")
	h.deploy("v2", fromGitHub(1, "main", "b", 1), 200)
	back := fromGitHub(1, "main", "a", 1)
	back.Headers[1][1] = "another id"
	h.deploy("back", back, 200)
	h.expectRuns("v1 v2 back")
}

func TestAReplayRunsNoPushThatWasOutdatedWhileItsSignatureWasWrong(t *testing.T) {
	h := newSite(t, "")
	h.hooks[0].Secrets = []string{"mistyped"}
	h.deploy("v1", gitHubEvent("v1", "push", "main"), 200)
	h.setOptions("verify=github")
	h.deploy("v2", gitHubEvent("v2", "push", "main"), 200)
	h.replayToScript(history.Selection{Failed: true})
	h.expectStates("v1 superseded, v2 accepted")
	h.expectRuns("v2")
}

func TestAReplayOfAcceptedPushesRunsAllInTheirOrder(t *testing.T) {
	h := newHome(t)
	h.deploy("v1", fromGitHub(1, "main", "a", 1), 200)
	h.deploy("v2", fromGitHub(1, "main", "b", 1), 200)
	h.replayToScript(history.Selection{Since: h.now})
	h.expectRuns("v1 v2 v1 v2")
}

func TestAFailingRollbackIsRetriedUntilANewPushSucceeds(t *testing.T) {
	h := newHome(t)
	h.deploy("v1", fromGitHub(1, "main", "a", 1), 200)
	h.deploy("v2", fromGitHub(1, "main", "b", 1), 500, "v1")
	h.replayToScript(history.Selection{IDs: []string{"v1"}})
	h.pullOnceWith(fakeScript{h.handler})
	h.deploy("v3", fromGitHub(1, "main", "c", 1), 500, "v1")
	h.expectStates("v1 superseded, v2 accepted, v3 accepted")
}

func TestAFixGoesBeforeTheRetryThatIsDue(t *testing.T) {
	h := newSite(t, "")
	h.deploy("v1", gitHubEvent("v1", "push", "main"), 500, "v1")
	h.push("fix")
	_, stop := h.start(func(p *pull.Pull) { // this only fetches the fix
		p.Targets = func(string) (pull.Handler, error) { return nil, errors.New("no program") }
	})
	h.awaitAcks(2)
	stop()
	h.pullOnceWith(fakeScript{h.handler})
	h.expectRuns("v1 fix")
	h.expectStates("v1 superseded, fix accepted")
}
