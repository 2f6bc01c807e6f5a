package policy

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Limits of a record. No valid one comes near the last two.
const (
	maxUnits  = 4096 // rules, conditions, DIDs in conditions, steps, targets and transitions together
	maxDepth  = 16
	maxLength = 128 // a list may have this many items, and an object this many names and values
)

// Record is what an owner sets for a scope. Either part may be missing.
type Record struct {
	Policy      *Policy      `json:"policy,omitempty"`
	Constraints *Constraints `json:"constraints,omitempty"`
}

// Parse parses and checks a policy. It rejects everything that it does not know. The result has all
// members that may be omitted, and its names are in their canonical form. Parse accepts the JSON of
// its result and returns the same again.
//
// Parse takes time and memory in proportion to the length of text, which the caller limits.
func Parse(text []byte) (*Policy, error) {
	p := new(Policy)
	if err := parse(text, p, func() *Error { return p.check(Constraints{}) }); err != nil {
		return nil, err
	}
	return p, nil
}

// ParseRecord parses and checks a record, as Parse does for a policy. It also checks that no rule
// allows more than the record's constraints.
//
// The JSON of a parsed record needs no second check: package encoding/json can read it.
func ParseRecord(text []byte) (*Record, error) {
	r := new(Record)
	if err := parse(text, r, r.check); err != nil {
		return nil, err
	}
	return r, nil
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom. It sets the default of policy_ttl_seconds, so that
// check rejects a zero in the text.
func (p *Policy) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	type plain Policy // plain lacks this method
	*p = Policy{TTLSeconds: defaultLookupTTL}
	return json.UnmarshalDecode(in, (*plain)(p))
}

func (r *Record) check() *Error {
	var limits Constraints
	if r.Constraints != nil {
		limits = *r.Constraints
		if err := limits.check(); err != nil {
			return err.in("constraints")
		}
	}
	if r.Policy != nil {
		if err := r.Policy.check(limits); err != nil {
			return err.in("policy")
		}
	}
	return nil
}

// parse decodes text into value and then calls check.
func parse(text []byte, value any, check func() *Error) error {
	if err := checkSize(text); err != nil {
		return err
	}
	if err := json.Unmarshal(text, value, json.RejectUnknownMembers(true)); err != nil {
		return decodingError(err)
	}
	if err := check(); err != nil {
		err.Offset = offsetOf(text, jsontext.Pointer(err.path))
		err.Message = located(err.path, err.Message)
		return err
	}
	return nil
}

// checkSize returns an error if text has more units, levels or members than a record may have.
// json.Unmarshal calls itself for each level, and allocates a rule for each "{}": without this check, a
// small text would need megabytes.
func checkSize(text []byte) *Error {
	in := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true))
	for units := 0; ; {
		depth := in.StackDepth()
		container, length := in.StackIndex(depth)
		if container == jsontext.KindBeginArray && in.PeekKind() != jsontext.KindEndArray {
			units++ // each item of a list is one
		}
		if units > maxUnits || depth > maxDepth || length > maxLength {
			e := wrong(CodeComplex, "the policy has a list that is too long, or more than %d rules, conditions, DIDs, steps, targets and transitions", maxUnits)
			if depth > maxDepth {
				e = wrong(CodeComplex, "the policy is nested too deeply: want at most %d levels", maxDepth)
			}
			e.Offset = in.InputOffset()
			return e
		}
		if _, err := in.ReadToken(); err != nil {
			return nil // the end, or an error that json.Unmarshal explains
		}
	}
}

// decodingError returns an error of json.Unmarshal in the words of this package.
func decodingError(err error) *Error {
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return &Error{Code: CodeJSON, Message: syntaxMessage(syntax), Offset: syntax.ByteOffset}
	}
	if mismatch, ok := errors.AsType[*json.SemanticError](err); ok {
		return &Error{Code: CodePolicy, Message: mismatchMessage(mismatch), Offset: mismatch.ByteOffset}
	}
	return &Error{Code: CodePolicy, Message: err.Error()}
}

func syntaxMessage(err *jsontext.SyntacticError) string {
	switch err.Err {
	case jsontext.ErrDuplicateName:
		return fmt.Sprintf("the member %.64q is there twice", err.JSONPointer.LastToken())
	case io.ErrUnexpectedEOF:
		return "the JSON is not complete"
	}
	return err.Err.Error()
}

func mismatchMessage(err *json.SemanticError) string {
	path, message := err.JSONPointer, "the value has the wrong type"
	switch {
	case err.Err == json.ErrUnknownName:
		path, message = path.Parent(), fmt.Sprintf("unknown member %.64q", path.LastToken())
	case err.Err != nil:
		message = "the number is too large, or not a whole number"
	}
	return located(string(path), message)
}

// located returns message after the path that it is about.
func located(path, message string) string {
	if path == "" {
		return message
	}
	return path + ": " + message
}

// offsetOf returns the offset of the value at path in text. If text does not have it, it returns the
// offset of the innermost value around it.
func offsetOf(text []byte, path jsontext.Pointer) (offset int64) {
	in := jsontext.NewDecoder(bytes.NewBuffer(text))
	for {
		rest := text[in.InputOffset():]
		token, err := in.ReadToken()
		if err != nil {
			return offset
		}
		ends := token.Kind() == jsontext.KindEndObject || token.Kind() == jsontext.KindEndArray
		if !ends && in.StackPointer().Contains(path) {
			offset = int64(len(text) - len(bytes.TrimLeft(rest, " \t\r\n,:")))
		}
	}
}

// Error says what is wrong with a policy, or with what the sender of a message says about it. All
// errors of this package are of this type.
type Error struct {
	Code    string // one of those below
	Message string // people read it
	Offset  int64  // the wrong part begins at this byte of the parsed text

	path string // JSON Pointer (RFC 6901) to the wrong part
}

// The codes of errors. Programs may rely on them.
const (
	CodeJSON    = "invalid_json"
	CodePolicy  = "invalid_policy"     // an unknown member or action, or a value of the wrong type
	CodeComplex = "policy_too_complex" // too many rules, conditions, steps ...

	CodeScope     = "invalid_policy_scope" // it also covers an operator that does not belong to the scope
	CodeID        = "invalid_policy_id"    // the id does not match the scope
	CodeLookupTTL = "invalid_policy_ttl"   // policy_ttl_seconds

	CodeNoRules   = "empty_ruleset"
	CodeRuleID    = "duplicate_rule_id" // it also covers a malformed id
	CodePriority  = "invalid_rule_priority"
	CodeCondition = "invalid_condition"
	CodeTag       = "invalid_tag" // the tag may be a condition's or a message's

	CodePlan     = "invalid_delivery_plan"
	CodeStepID   = "duplicate_step_id" // it also covers a malformed id
	CodeForwards = "multiple_forward_steps"
	CodeTarget   = "invalid_route_target" // it also covers an endpoint that policies may not use
	CodeCycle    = "delivery_plan_cycle"

	CodeConstraints = "invalid_constraints"
	CodeOverride    = "constraint_override_exceeds_scope" // a rule that allows more than its scope

	CodeTTL = "invalid_ttl" // a message has asked for it
)

// Error implements error.
func (e *Error) Error() string { return e.Message }

func wrong(code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// in returns e after putting names and indexes before its path.
func (e *Error) in(parents ...any) *Error {
	for _, parent := range slices.Backward(parents) {
		e.path = fmt.Sprintf("/%v%s", parent, e.path)
	}
	return e
}
