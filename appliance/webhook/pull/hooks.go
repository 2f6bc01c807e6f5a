package pull

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	maxHooks      = 10_000
	maxHooksBytes = 64 << 20 // limits the file of hooks
)

// Hook accepts webhooks at a URL of the relay.
type Hook struct {
	ID       string        // the secret part of the URL: anyone with it may send
	Name     string        // given by the owner; the ID if there is no other
	Deadline time.Duration // how long senders wait for a response; 0 means the relay's default, or less if the sender of Verify needs it
	Paths    []string      // prefixes of the paths that senders may call, in whole segments; empty means only the URL of the hook
	To       []string      // its targets, as for target.Check; empty means the default target
	Ready    Ready         // how a target shows that it is ready
	Verify   string        // the sender whose signature each request must have, such as stripe; empty means that none is checked
	Secrets  []string      // The secrets of that sender. Each may have signed a request, and the first signs it afresh. They are not in the line.
	Relay    string        // URL at which senders call the relay, for a sender that signs it; empty means the URL of Pull.Relay

	// On lists the event types to deliver. A trailing * matches any suffix. Empty means all types.
	On []string
	// If has conditions such as ref=refs/heads/main, which must all hold for the JSON of an event.
	If []string
	// Match is like If, but * stands for any text in a value, and for any member or element in a field.
	Match []string
	// Unless has patterns like those of Match. An event is skipped if it matches one of them.
	Unless []string
	// MaxAge is the age above which an event is no longer handed over, unless it is replayed by its id. 0 means any age.
	MaxAge time.Duration
	// Order holds for each path and target. With "strict", later events wait for an earlier one that fails. With "latest",
	// only the newest of the events that wait is handed over. With "", later events pass one that fails, and a script no longer
	// gets a failed push once it has accepted a later one to the same ref.
	Order string
	// Repeats is "withhold" if requests with equal method, path, query and body are one event, unless the body is empty.
	// With "", only the sender's id or signature proves a resend.
	Repeats string
	// Answer is "output" if a waiting sender gets the standard output of a script. With "", the output stays in the log, unless
	// it only repeats the value of a challenge.
	Answer string
	// Timeout is how long a program may take for one request. 0 means the timeout of its Handler.
	Timeout time.Duration
	// Dir is the full path of the working folder of scripts. Empty means the working folder of this process.
	Dir string
	// Env has more variables for scripts, such as TAG={ref}. Braces name a field as If does, and {?a} a parameter of the query.
	Env []string
}

// NewHook returns a hook with a new random ID of 128 bits.
func NewHook(name string) Hook {
	id := make([]byte, 16)
	rand.Read(id) // never fails
	return Hook{ID: base64.RawURLEncoding.EncodeToString(id), Name: name}
}

// hash returns the name of the hook at the relay, which never learns the ID.
func (h Hook) hash() string { return hookhash.Text(h.ID) }

// URL returns the URL for senders at a relay, or only its path if relay is empty.
func (h Hook) URL(relay string) string { return strings.TrimRight(relay, "/") + "/hooks/" + h.ID }

// Line returns the line that ParseHooks reads as h.
func (h Hook) Line() string {
	var line strings.Builder
	line.Grow(256) // enough for most hooks
	if h.Name != h.ID {
		line.WriteString(h.Name + " ")
	}
	line.WriteString(h.ID)
	h.writeOptions(&line)
	return line.String()
}

var (
	hookID   = lazy.Regexp(`^[A-Za-z0-9._~-]{1,256}$`)
	hookName = lazy.Regexp(`^[A-Za-z0-9_][A-Za-z0-9._~-]{0,63}$`) // never . or ..
)

// CheckHookName returns an error if name cannot be the name of a hook.
func CheckHookName(name string) error {
	if !hookName().MatchString(name) {
		return fmt.Errorf("%.70q cannot be the name of a hook: want up to 64 letters, digits, and - . _ ~", name)
	}
	return nil
}

// ParseHooks reads one hook from each line of a file, in any encoding that durable.ReadText accepts: an id, or a name and
// an id, and then options such as deadline=3s, which Set explains. It skips empty lines and comments.
//
// A path, a filter and a variable may be in quotes, as in to=exec:"C:\Ann Lee\a.bat" and if="name=Ann Lee". Spaces and #
// are then parts of it, and "" stands for a quote. A backslash never escapes a quote. The curly quotes of a word processor
// count as quotes too.
func ParseHooks(r io.Reader) (hooks []Hook, err error) {
	text, err := durable.ReadText(r, maxHooksBytes)
	if err != nil {
		return nil, err
	}
	ids, names := map[string]bool{}, map[string]bool{}
	err = durable.EachEntry(maskQuoted(text), func(_ int, entry string) error {
		h, err := parseHook(strings.Fields(entry))
		switch {
		case err != nil:
			return err
		case ids[h.ID] || names[h.Name]:
			return errors.New("a line above has the same name or id")
		case len(hooks) == maxHooks:
			return fmt.Errorf("more than %d hooks", maxHooks)
		}
		ids[h.ID], names[h.Name], hooks = true, true, append(hooks, h)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return hooks, nil
}

func parseHook(words []string) (h Hook, err error) {
	names := slices.IndexFunc(words, func(word string) bool { return strings.Contains(word, "=") })
	if names < 0 {
		names = len(words)
	}
	last := ""
	for _, word := range words[names:] {
		option, value, found := strings.Cut(word, "=")
		if strings.HasPrefix(value, `"`) && isQuoted(option) || !found && isQuoted(last) {
			return h, errors.New(`want options such as deadline=3s; a value with spaces needs two quotes, as in if="name=Ann Lee"`)
		}
		last = option
		if !found && len(h.To) > 0 || opensQuote(value) {
			return h, errors.New(`want options such as deadline=3s; a program gets no arguments, and a path with spaces needs two quotes: to=exec:"PATH"`)
		}
		if err := h.Set(option, unmask(value)); err != nil {
			return h, fmt.Errorf("%.20s=: %w", option, err)
		}
	}
	return h, cmp.Or(h.setName(words[:names]), h.checkFilter())
}

// setName sets name and id from the words before the options.
func (h *Hook) setName(words []string) error {
	if len(words) < 1 || len(words) > 2 {
		return errors.New("want an id, or a name and an id, and then options such as deadline=3s")
	}
	h.Name, h.ID = words[0], words[len(words)-1]
	if !hookID().MatchString(h.ID) || strings.Trim(h.ID, ".") == "" {
		return errors.New("want an id of up to 256 letters, digits, and - . _ ~")
	}
	if len(words) == 2 {
		return CheckHookName(h.Name)
	}
	return nil
}

// curlyQuotes are the quotes with which a word processor opens a value.
const curlyQuotes = "“”„‘’‚"

// quotedValue matches a value in quotes. A quote has a meaning only where the value of a quoted option begins, and where a
// full path must begin, before or after the exec: of to=. Anywhere else it is a part of its word, as in a URL.
// Each kind of quotes has three groups: the to=, or else the other option, and the value.
var quotedValue = sync.OnceValue(func() *regexp.Regexp {
	var names []string
	for _, o := range options() {
		if o.spaces == quoted {
			names = append(names, o.name)
		}
	}
	opens := func(quotes string) string {
		return `(?:([\t\pZ](?i:to)=)(?:exec:` + quotes + `|` + quotes + `exec:)|([\t\pZ](?i:` + strings.Join(names, "|") + `)=)` + quotes + `)`
	}
	return regexp.MustCompile(strings.Join([]string{
		opens(`"`) + `((?:[^"\n]|"")*)"`,
		opens(`[“”„]`) + `(.*?)[“”]\B`,
		opens(`[‘’‚]`) + `(.*?)[‘’]\B`,                                     // an apostrophe in a word ends nothing
		opens(`[`+curlyQuotes+`]`) + `((?:[^\s"']*[^\s"'“”‘’])?)["'“”‘’]?`, // without its partner, it quotes one word
	}, "|"))
})

func quote(text string) string { return `"` + strings.ReplaceAll(text, `"`, `""`) + `"` }

func isQuoted(name string) bool {
	o, _ := optionNamed(name) // the zero option has no quotes
	return o.spaces == quoted
}

// quoteValue returns the value of a quoted option as it is in the line of a hook.
func quoteValue(value string) string {
	if strings.ContainsFunc(value, unicode.IsSpace) || strings.IndexAny(value, `"`+curlyQuotes) == 0 || opensQuote(value) {
		return quote(value)
	}
	return value
}

// quoteTarget returns a target as it is in the line of a hook. Only the path of a program can have spaces.
func quoteTarget(to string) string {
	path, isCommand := target.Command(to)
	if !isCommand || !strings.ContainsFunc(path, unicode.IsSpace) {
		return to
	}
	return target.OfCommand(quote(path))
}

// opensQuote reports whether a value starts a quoted command. After maskQuoted, that means that the closing quote is missing.
func opensQuote(value string) bool {
	return strings.HasPrefix(value, `exec:"`) || strings.HasPrefix(value, `"exec:`)
}

// mask delimits the hex encoding of a quoted value. It is unambiguous, because the decoded file has no zero byte.
const mask = "\x00"

// maskQuoted makes one word of each value with quotes, so that it is neither split nor cut off as a comment.
func maskQuoted(text string) string {
	if !strings.ContainsAny(text, `"`+curlyQuotes) {
		return text // a fast path, since pull reads the file before each poll
	}
	return quotedValue().ReplaceAllStringFunc(text, func(found string) string {
		parts := quotedValue().FindStringSubmatch(found)[1:]
		for parts[0]+parts[1] == "" {
			parts = parts[3:]
		}
		masked := mask + hex.EncodeToString([]byte(strings.ReplaceAll(parts[2], `""`, `"`))) + mask
		if option := parts[1]; option != "" {
			return option + masked
		}
		return parts[0] + target.OfCommand(masked)
	})
}

// unmask undoes maskQuoted for the value of an option. As in a shell, the value may go on after the quotes.
func unmask(value string) string {
	before, rest, _ := strings.Cut(value, mask)
	masked, after, _ := strings.Cut(rest, mask)
	text, _ := hex.DecodeString(masked) // maskQuoted has written it
	return before + string(text) + after
}
