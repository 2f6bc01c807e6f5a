package hooks

import (
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"net/http"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/webhook"
)

const (
	// maxAcknowledgement is the maximum length of the call's body, in bytes. It has space for
	// the largest answer, even if quoting doubles that.
	maxAcknowledgement = 4 << 20
	// maxAcknowledged is how many ids and how many answers a call may have.
	maxAcknowledged = 1000
	// maxAnswerBody is in bytes.
	maxAnswerBody = 1 << 20
)

// acknowledge removes deliveries, and passes answers to the senders that wait for them.
func (c *computer) acknowledge(w http.ResponseWriter, r *http.Request) error {
	body, err := api.Body(r, maxAcknowledgement)
	if err != nil {
		return err
	}
	ids, answers, err := parseAcknowledgement(body)
	if err != nil {
		return err
	}
	acked, err := c.Queue.Acknowledge(r.Context(), ids, answers)
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, struct {
		Acked int `json:"acked"`
	}{acked})
}

// parseAcknowledgement reads {"ids":[...],"answers":{"<id>":{"status","headers","body"}}}. Both
// members are optional. One malformed part makes it refuse the whole body.
func parseAcknowledgement(body []byte) (ids []string, answers map[string]webhook.Response, err error) {
	var idsValue, answersValue jsontext.Value
	err = api.Object(body, func(name string, value jsontext.Value) {
		switch name {
		case "ids":
			idsValue = value
		case "answers":
			answersValue = value
		}
	})
	if err != nil {
		return nil, nil, err
	}
	if ids, err = parseIDs(idsValue); err != nil {
		return nil, nil, err
	}
	answers, err = parseAnswers(answersValue)
	return ids, answers, err
}

func parseIDs(value jsontext.Value) (ids []string, err error) {
	if value == nil {
		return nil, nil
	}
	valid := true
	ok := api.Strings(value, func(id string) {
		valid = valid && len(id) <= maxID && len(ids) < maxAcknowledged
		if valid {
			ids = append(ids, id)
		}
	})
	if !ok || !valid {
		return nil, badRequest(fmt.Sprintf("ids must be an array of up to %d ids of deliveries", maxAcknowledged))
	}
	return ids, nil
}

func parseAnswers(value jsontext.Value) (answers map[string]webhook.Response, err error) {
	if value == nil {
		return nil, nil
	}
	answers = map[string]webhook.Response{}
	var invalid error
	err = api.Object(value, func(id string, answer jsontext.Value) {
		if invalid == nil {
			answers[id], invalid = parseAnswer(answer)
		}
		if len(id) > maxID || len(answers) > maxAcknowledged {
			invalid = fmt.Errorf("want up to %d ids of deliveries", maxAcknowledged)
		}
	})
	if err != nil {
		return nil, badRequest("answers must be an object")
	}
	if invalid != nil {
		return nil, badRequest(fmt.Sprintf("answers: %v", invalid))
	}
	return answers, nil
}

func parseAnswer(value jsontext.Value) (answer webhook.Response, err error) {
	if err := json.Unmarshal(value, &answer); err != nil {
		return webhook.Response{}, err
	}
	if len(answer.Body) > maxAnswerBody {
		return webhook.Response{}, fmt.Errorf("want a body of up to %d bytes", maxAnswerBody)
	}
	return answer, nil
}
