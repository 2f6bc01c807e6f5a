package didcrypt

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/jsontext"
	"strings"
	"time"
	"uuid"
)

// MaxAttachments is how many attachments a message can have.
const MaxAttachments = maxItems

// FolderFormat is the Format of a ZIP that stands for a folder.
const FolderFormat = "holdmail-folder"

// Attachment is a file in a message. A Filename that was opened may have any characters, such as "../".
type Attachment struct {
	ID          string
	Filename    string
	MediaType   string
	Description string
	Format      string    // FolderFormat, another sender's word, or ""
	Modified    time.Time // in whole seconds, and may be in the future; zero if it is missing or unreadable
	Content     []byte    // nil if the attachment has only links, or is damaged
	JSON        bool      // Content is JSON, and is part of the message as such instead of in base64
	Links       []string  // where the sender says that the content is
}

// plainAttachment is an Attachment in JSON.
type plainAttachment struct {
	ID          loose          `json:"id"`
	Filename    loose          `json:"filename,omitzero"`
	MediaType   loose          `json:"media_type,omitzero"`
	Description loose          `json:"description,omitzero"`
	Format      loose          `json:"format,omitzero"`
	Modified    moment         `json:"lastmod_time,omitzero"`
	Data        attachmentData `json:"data"`
}

type attachmentData struct {
	Base64 *string        `json:"base64,omitzero"`
	JSON   jsontext.Value `json:"json,omitzero"`
	Links  list[string]   `json:"links,omitempty"`
	Hash   loose          `json:"hash,omitzero"` // other wallets refuse links without one
}

// UnmarshalJSONFrom leaves data of the wrong form empty, so that a damaged attachment does not hide its message.
func (d *attachmentData) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	text, err := in.ReadValue()
	if err != nil {
		return err
	}
	type members attachmentData // without this method
	if data, err := decode[members](text, "data"); err == nil {
		*d = attachmentData(data)
	}
	return nil
}

func (a Attachment) plain() plainAttachment {
	p := plainAttachment{
		ID: loose(cmp.Or(a.ID, uuid.NewV4().String())), Filename: loose(a.Filename), MediaType: loose(a.MediaType), Description: loose(a.Description),
		Format: loose(a.Format), Modified: momentOf(a.Modified),
	}
	switch {
	case a.JSON:
		p.Data.JSON = a.Content
	case a.Content == nil && len(a.Links) > 0:
		p.Data.Links = a.Links
		if a.Parts() != nil {
			sum := sha256.Sum256([]byte(strings.Join(a.Links, " ")))
			p.Data.Hash = loose(toBase64(sum[:]))
		}
	default:
		p.Data.Base64 = new(toBase64(a.Content))
	}
	return p
}

// attachment ignores the forms of data that are null or empty, which some senders write besides the one in use.
func (p plainAttachment) attachment() Attachment {
	a := Attachment{
		ID: string(p.ID), Filename: string(p.Filename), MediaType: string(p.MediaType), Description: string(p.Description),
		Format: string(p.Format), Modified: p.Modified.time(), Links: p.Data.Links,
	}
	hasJSON := p.Data.JSON != nil && p.Data.JSON.Kind() != jsontext.KindNull
	switch {
	case p.Data.Base64 != nil && (*p.Data.Base64 != "" || !hasJSON && len(a.Links) == 0):
		// The specification asks for base64url, and many senders write the standard alphabet.
		text := strings.ReplaceAll(strings.ReplaceAll(strings.TrimRight(*p.Data.Base64, "=\r\n"), "+", "-"), "/", "_")
		if content, err := base64.RawURLEncoding.DecodeString(text); err == nil {
			a.Content = content
		}
	case hasJSON:
		a.Content, a.JSON = p.Data.JSON, true
	}
	return a
}
