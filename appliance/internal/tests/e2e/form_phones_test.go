//go:build slow

package e2e

import (
	"bytes"
	"crypto/ecdh"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"
)

func checkFormWithoutX25519(t *testing.T, b *tab) {
	s := newFormSite(t)
	for _, failure := range []string{"Promise.reject(new Error())", "new ArrayBuffer(32)"} {
		b.write(t, s.link, "hello")
		b.do(t, "evaluate", "crypto.subtle.deriveBits = async () => "+failure)
		b.click(t, "#send", "Sent")
		s.ann.reads(t, "hello")
	}
	compareX25519(t, b)
	if n := b.do(t, "evaluate", "new Set([1, 2].map(() => agreeInScript(fromBase64(offer.key)).publicKey.join())).size"); n != "2" {
		t.Errorf("two messages have %s keys", n)
	}
	if got := b.do(t, "evaluate", "seal({}, { ...offer, key: toBase64(encodeUCoordinate(1n)) }).catch(String)"); !strings.Contains(got, "small order") {
		t.Errorf("a secret of zeros gives %.100s, want a refusal", got)
	}

	b.write(t, s.link, "wrong arithmetic")
	b.do(t, "evaluate", "crypto.subtle.deriveBits = undefined; hasPassedVector = false; powerModP = () => 1n")
	b.click(t, "#send", "could not encrypt")
}

// compareX25519 compares the script with crypto/ecdh. The first point is above the prime, and has its top bit set.
func compareX25519(t *testing.T, b *tab) {
	random, encode := rand.NewChaCha8([32]byte{1}), base64.StdEncoding.EncodeToString
	scalar, point := make([]byte, 32), bytes.Repeat([]byte{0xff}, 32)
	for range 64 {
		private, _ := ecdh.X25519().NewPrivateKey(scalar)
		public, _ := ecdh.X25519().NewPublicKey(point)
		want, err := private.ECDH(public)
		got := b.do(t, "evaluate", fmt.Sprintf("toBase64(x25519(fromBase64(%q), fromBase64(%q)))", encode(scalar), encode(point)))
		if err != nil || got != encode(want) {
			t.Fatalf("x25519(%x, %x) = %s, want %s (%v)", scalar, point, got, encode(want), err)
		}
		random.Read(scalar)
		random.Read(point)
	}
}

func checkFormCopies(t *testing.T, b *tab) {
	s, scan := newFormSite(t), noiseOf(1000)
	files := []string{savedAs(t, "scan", scan), savedAs(t, "large.jpg", append(phonePhoto(t, 400, 300), noiseOf(3_500_000)...)), savedAs(t, "nothing", nil)}
	b.write(t, s.link, "gone", files...)
	b.sees(t, "form", "nothing\nempty", "Make photos smaller")
	b.do(t, "evaluate", "Promise.all(attachments.map(({ file }) => copies.get(file)))")
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	b.click(t, "#shrink", "smaller now")
	b.click(t, "#send", "Sent")
	wantContent(t, s.ann.reads(t, "gone")[0].Attachments[0].Path, scan)

	read := b.do(t, "evaluate", `{
		const read = [], add = (name, type, size) => addFiles([{ name, type, size, arrayBuffer: async () => read.push(name) }]);
		add('video', 'video/mp4', 3.5e6);
		add('first', 'image/jpeg', 60e6);
		add('second', 'image/jpeg', 60e6);
		add('text', 'text/plain', 1e6);
		document.querySelector('#attachments li + li button').click();
		add('third', 'image/jpeg', 60e6);
		read;
	}`)
	if want := "first,text,third"; read != want {
		t.Errorf("the page copies %s, want %s", read, want)
	}
}

func checkFormOpenFiles(t *testing.T, b *tab) {
	// The first file takes the room for copies.
	const useUpCopies = `addFiles([{ name: 'filler', type: 'image/jpeg', size: 100e6, arrayBuffer: async () => 0 }])`
	s, video := newFormSite(t, smallEnvelopes), noiseOf(3_000_000)
	files := []string{savedAs(t, "video", video), savedAs(t, "a.jpg", phonePhoto(t, 1600, 1200)), savedAs(t, "note", video[:10])}
	for range 14 {
		files = append(files, files[2])
	}
	for _, system := range []struct{ name, open string }{{"iPhone", "0"}, {"Android", "16"}} {
		b.write(t, s.link, "moved")
		b.do(t, "evaluate", fmt.Sprintf("Object.defineProperty(navigator, 'userAgent', { value: 'Mozilla/5.0 (%s)' }); %s", system.name, useUpCopies))
		b.do(t, "choose", files...)
		b.finds(t, "[attachments.length, openFiles.size]", "18,"+system.open)
	}
	b.do(t, "evaluate", "attachments = attachments.slice(1, 4); showAttachments()")
	b.finds(t, "Promise.all([...openFiles.values()].map((file) => file.read(0, 1))).then((all) => all.length)", "3")
	for _, file := range files[:3] {
		if err := os.Chtimes(file, time.Time{}, time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	b.sees(t, "form", "Make photos smaller")
	b.click(t, "#shrink", "smaller now")
	b.click(t, "#send", "Sent")
	got := s.ann.reads(t, "moved")[0].Attachments
	wantContent(t, got[0].Path, video)
	wantContent(t, got[2].Path, video[:10])
	b.finds(t, "openFiles.size", "0")

	long := savedAs(t, "film", noiseOf(20_000_000)) // the stream's buffers hold only its start
	b.do(t, "evaluate", useUpCopies)
	b.do(t, "choose", long)
	b.finds(t, "[...openFiles.values()][0]?.read(0, 1).then(() => true)", "true")
	b.do(t, "evaluate", "attachments.at(-1).file.slice(-1).arrayBuffer().then(() => 0)") // the page's read of the end was first
	if err := os.WriteFile(long, noiseOf(20_000_000), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := b.do(t, "evaluate", "[...openFiles.values()][0].read(19e6, 20e6).catch(String)"); !strings.Contains(got, "rewritten") {
		t.Errorf("the end of a rewritten file gives %q, want an error", got)
	}
}

// bring drops or pastes a file and a text on the heading. It reports whether the page has kept the browser from acting.
func (b *tab) bring(t testing.TB, event, name, text string) bool {
	t.Helper()
	return b.do(t, "evaluate", fmt.Sprintf(`{
		const data = new DataTransfer(), event = new Event(%q, { bubbles: true, cancelable: true });
		data.items.add(new File(['content'], %q));
		data.setData('text/plain', %q);
		document.querySelector('h1').dispatchEvent(Object.assign(event, { dataTransfer: data, clipboardData: data }));
	}`, event, name, text)) == "false"
}

func checkFormDrops(t *testing.T, b *tab) {
	s := newFormSite(t)
	b.write(t, s.link, "look")
	b.do(t, "evaluate", `{
		const gate = new Promise((resolve) => { window.finishCopies = resolve; });
		File.prototype.arrayBuffer = function () { return gate.then(() => Blob.prototype.arrayBuffer.call(this)); };
	}`)
	if !b.bring(t, "paste", "pasted", "") || b.bring(t, "paste", "cells", "1\t2") {
		t.Error("want the page to take a paste unless it has a text")
	}
	b.do(t, "type", " here")
	b.do(t, "evaluate", "document.querySelector('#attachments button').focus()")
	b.bring(t, "drop", "dropped", "")
	if got := b.do(t, "evaluate", "document.activeElement.innerText"); got != "Remove" {
		t.Errorf("a drop has moved the focus to %.30q", got)
	}

	b.do(t, "click", "#send")
	b.sees(t, "textarea:disabled", "look here")
	b.bring(t, "paste", "late", "")
	if !b.bring(t, "drop", "late", "") || strings.Contains(b.text(t, "#attachments"), "late") {
		t.Error("a locked form takes a file, or lets the browser open it")
	}
	b.do(t, "evaluate", "finishCopies()")
	b.sees(t, "#status", "Sent")
	if got := s.ann.reads(t, "look here")[0].Attachments; len(got) != 2 || got[0].Name != "pasted" || got[1].Name != "dropped" {
		t.Errorf("got the files %+v, want the pasted and the dropped one", got)
	}

	b.bring(t, "paste", "next", "")
	b.do(t, "type", "and this")
	if got := b.text(t, "#status"); got != "" {
		t.Errorf("after a receipt and a paste, typing makes the page report %q", got)
	}
}

func checkFormPhotoAdvice(t *testing.T, b *tab) {
	b.write(t, newFormSite(t).link, "", savedAs(t, "garden.HEIC", noiseOf(3_500_000)), savedAs(t, "a.jpg", phonePhoto(t, 1600, 1200)))
	b.wantNoShrinking(t, 2)
	b.sees(t, "#size.over", "screenshot")
	b.click(t, "#send", "too large", "screenshot")
	b.sees(t, "fieldset", "where it was taken")
	b.do(t, "choose", savedAs(t, "video", noiseOf(3_500_000)))
	b.click(t, "#send", "Choose smaller files")
	b.click(t, "#attachments button")
	if got := b.text(t, "fieldset"); strings.Contains(got, "where it was taken") || strings.Contains(got, "screenshot") {
		t.Errorf("without an original photo, the form says %q", got)
	}
}

// wantUntranslated checks the labels of the files' buttons, and that no translator reads the names at their ends.
func (b *tab) wantUntranslated(t testing.TB, wantLabels string) {
	t.Helper()
	open := b.do(t, "evaluate", `{
		const page = document.querySelector('main').cloneNode(true);
		page.querySelectorAll('span[translate=no]').forEach((e) => e.remove());
		page.outerHTML;
	}`)
	labels := b.do(t, "evaluate", `[...document.querySelectorAll('#attachments button')]
		.map((e) => e.getAttribute('aria-labelledby').split(' ').map((id) => document.getElementById(id).textContent).join(' '))`)
	if labels != wantLabels {
		t.Errorf("a screen reader hears %q, want %q", labels, wantLabels)
	}
	for label := range strings.SplitSeq(wantLabels, ",") {
		if name := label[strings.LastIndex(label, " ")+1:]; strings.Contains(open, name) {
			t.Errorf("a translator gets %q", name)
		}
	}
}
