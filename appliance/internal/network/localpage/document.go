package localpage

import (
	"crypto/sha256"
	_ "embed" // for the shared parts of the documents
	"encoding/base64"
	"net/http"
	"strings"
)

var (
	//go:embed icon.html
	icon string
	//go:embed shared.css
	sharedStyle string
	//go:embed files.js
	filesScript string
	//go:embed photos.js
	photosScript string
	//go:embed shrinking.js
	shrinkingScript string
	//go:embed positions.js
	positionsScript string
	//go:embed geotag/scanner.js
	scannerScript string
	//go:embed geotag/metadata.js
	metadataScript string
	//go:embed geotag/pictures.js
	picturesScript string
	//go:embed geotag/movies.js
	moviesScript string
)

// AttachingScript returns the script with which a page takes a sender's files, removes their metadata, and makes smaller
// copies of photos.
func AttachingScript() string {
	return scannerScript + metadataScript + picturesScript + moviesScript + photosScript + shrinkingScript + filesScript + positionsScript
}

// Styled returns a document with the icon, and with shared.css at the start of its style element.
func Styled(document string) string {
	return strings.Replace(document, "<style>\n", icon+"<style>\n"+sharedStyle, 1)
}

// PolicyOf returns the content security policy for a document with one style element and one script element. It allows
// only these two, and requests of the script to its own origin.
func PolicyOf(document string) string {
	return "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'" +
		"; script-src " + hashOf(document, "script") + "; style-src " + hashOf(document, "style")
}

// hashOf returns the hash by which a policy allows the only element with this name.
func hashOf(document, element string) string {
	_, rest, _ := strings.Cut(document, "<"+element)
	_, rest, _ = strings.Cut(rest, ">")
	text, _, _ := strings.Cut(rest, "</"+element+">")
	hash := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) + "'"
}

// Isolate sets a content security policy, and the headers that keep a response away from other pages and from caches.
func Isolate(h http.Header, policy string) {
	h.Set("Content-Security-Policy", policy)
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
}
