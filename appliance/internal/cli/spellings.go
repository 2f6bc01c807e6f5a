package cli

import (
	"errors"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
)

// ErrEncoding means that a word of the command line is in another encoding.
var ErrEncoding = errors.New("it is not in UTF-8: convert the text or rename the file, and check the encoding of the terminal")

// Spellings gives the switches and the choices of all commands the spellings of the settings. In the help,
// ${folder} stands for the folder of DefaultFile, and two more variables name the relay of this machine.
func Spellings() kong.Option {
	return kong.OptionFunc(func(k *kong.Kong) error {
		return errors.Join(
			kong.Vars{"folder": shownFolder, "defaultIsHere": defaultIsHere, "orElseHere": orElseHere}.Apply(k),
			kong.KindMapper(reflect.Bool, switchMapper{}).Apply(k),
			kong.KindMapper(reflect.String, kong.MapperFunc(decodeString)).Apply(k))
	})
}

// switchMapper decodes a flag that is on if it has no value.
type switchMapper struct{}

// IsBool implements kong.BoolMapper.
func (switchMapper) IsBool() bool { return true }

// Decode implements kong.Mapper.
func (switchMapper) Decode(from *kong.DecodeContext, target reflect.Value) error {
	on := flagtype.Switch(true)
	if from.Scan.Peek().Type == kong.FlagValueToken {
		text := from.Scan.Pop().String()
		if text == "" && len(from.Value.Tag.Envs) > 0 { // an empty variable counts as not set
			return nil
		}
		if err := on.UnmarshalText([]byte(text)); err != nil {
			return err
		}
	}
	target.SetBool(bool(on))
	return nil
}

// decodeString changes the name of a choice to the letter case in which the command declares it, unwraps a pasted DID,
// completes a path, and makes a URL of a relay's bare onion name.
func decodeString(from *kong.DecodeContext, target reflect.Value) error {
	if typed, ok := from.Scan.Peek().Value.(string); ok && !utf8.ValidString(typed) { // kong would replace the bytes silently
		return ErrEncoding
	}
	if err := from.Scan.PopValueInto("string", target.Addr().Interface()); err != nil {
		return err
	}
	if kind := from.Value.Tag.PlaceHolder; kind == "FILE" || kind == "FOLDER" {
		target.SetString(TypedPath(target.String()))
	}
	if from.Value.Tag.Has("relay") {
		target.SetString(CompleteOnion(target.String()))
	}
	if from.Value.Tag.Has("did") {
		id, err := UnwrapDID(target.String())
		target.SetString(id)
		return err
	}
	if from.Value.Enum == "" {
		return nil
	}
	for _, choice := range from.Value.EnumSlice() {
		if strings.EqualFold(choice, target.String()) {
			target.SetString(choice)
		}
	}
	return nil
}

// ParseDID is like contacts.ParseDID, and prints the warning.
func ParseDID(text string) (did.ID, error) {
	id, warning, err := contacts.ParseDID(text)
	if err == nil && warning != "" {
		Warn("%s", warning)
	}
	return id, err
}

// UnwrapDID returns the DID in an argument that a person may have pasted. It returns any other argument as it is, for
// the command to judge: a name, a URL, or a DID that is mistyped or has a suffix. Its only errors are contacts.ErrPadding and
// contacts.ErrInvitation, so that no command calls a link as the URL of a relay.
//
// The parser of the command line calls it for each field with the tag did:"".
func UnwrapDID(argument string) (string, error) {
	id, err := ParseDID(argument)
	switch {
	case err == nil:
		return string(id), nil
	case errors.Is(err, contacts.ErrPadding), errors.Is(err, contacts.ErrInvitation):
		return "", err
	}
	return argument, nil
}

// Parse fills in a command that another one runs, so that its defaults, the environment and its settings apply.
func Parse[Command any](command *Command, args ...string) error {
	parser, err := kong.New(command, Spellings())
	if err == nil {
		_, err = parser.Parse(args)
	}
	return err
}
