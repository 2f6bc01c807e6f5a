//go:build slow

package pagecmd

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// object is the parameters of a command of the DevTools protocol.
type object map[string]any

// browser drives a tab of Chromium over the DevTools protocol.
type browser struct {
	testing.TB
	commands  *os.File
	answers   *os.File
	reader    *bufio.Reader
	id        int    // of the last command
	session   string // of the tab
	downloads string // is a folder
	// complaints has the uncaught exceptions and the dialogs of the tab.
	complaints []string
}

func startChromium(t testing.TB) *browser {
	t.Helper()
	profile := t.TempDir()
	b := &browser{TB: t, downloads: t.TempDir()}
	in, commands, err := os.Pipe()
	check(t, err)
	answers, out, err := os.Pipe()
	check(t, err)
	b.commands, b.answers, b.reader = commands, answers, bufio.NewReader(answers)
	chromium := exec.Command("chromium", "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--hide-scrollbars",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--user-data-dir="+profile, "--remote-debugging-pipe")
	chromium.Env, chromium.ExtraFiles = append(os.Environ(), "HOME="+profile, "TZ=UTC"), []*os.File{in, out}
	chromium.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := chromium.Start(); err != nil {
		t.Fatalf("this test needs Chromium: %v", err)
	}
	in.Close()
	out.Close()
	t.Cleanup(func() {
		syscall.Kill(-chromium.Process.Pid, syscall.SIGKILL)
		chromium.Wait()
		commands.Close()
		answers.Close()
		if len(b.complaints) > 0 {
			t.Errorf("the browser reports %q", b.complaints)
		}
	})
	b.send("Browser.setDownloadBehavior", object{"behavior": "allow", "downloadPath": b.downloads})
	b.send("Browser.grantPermissions", object{"permissions": []string{"clipboardReadWrite", "clipboardSanitizedWrite"}})
	tab := b.send("Target.createTarget", object{"url": "about:blank"}).TargetID
	b.session = b.send("Target.attachToTarget", object{"targetId": tab, "flatten": true}).SessionID
	b.send("Runtime.enable", nil)
	b.send("Page.enable", nil)
	b.send("Emulation.setFocusEmulationEnabled", object{"enabled": true})
	b.resize(1280, 900, "light")
	return b
}

// answer has the members of all results that the tests need.
type answer struct {
	TargetID, SessionID string
	Data                []byte
	Result              struct{ Value string }
	ExceptionDetails    json.RawMessage
}

func (b *browser) send(method string, parameters object) answer {
	b.Helper()
	b.id++
	command := object{"id": b.id, "method": method, "params": parameters}
	if b.session != "" {
		command["sessionId"] = b.session
	}
	text, err := json.Marshal(command)
	check(b, err)
	_, err = b.commands.Write(append(text, 0))
	check(b, err)
	check(b, b.answers.SetReadDeadline(time.Now().Add(2*time.Minute)))
	for {
		text, err := b.reader.ReadBytes(0)
		check(b, err)
		var message struct {
			ID     int
			Method string
			Result answer
			Error  json.RawMessage
		}
		check(b, json.Unmarshal(text[:len(text)-1], &message))
		switch {
		case message.Method == "Runtime.exceptionThrown", message.Method == "Page.javascriptDialogOpening":
			b.complaints = append(b.complaints, string(text))
		case message.ID == b.id && (message.Error != nil || message.Result.ExceptionDetails != nil):
			b.Fatalf("%s %v: %s", method, parameters, text)
		case message.ID == b.id:
			return message.Result
		}
	}
}

// eval returns the value of an expression as a text.
func (b *browser) eval(format string, args ...any) string {
	b.Helper()
	expression := "(async () => String(await (" + fmt.Sprintf(format, args...) + ")))()"
	return b.send("Runtime.evaluate", object{"expression": expression, "awaitPromise": true}).Result.Value
}

func (b *browser) open(url string) {
	b.Helper()
	b.send("Page.navigate", object{"url": url})
}

func (b *browser) resize(width, height int, scheme string) {
	b.Helper()
	b.send("Emulation.setDeviceMetricsOverride", object{"width": width, "height": height, "deviceScaleFactor": 1.5, "mobile": false})
	b.send("Emulation.setEmulatedMedia", object{"features": []object{{"name": "prefers-color-scheme", "value": scheme}}})
}

// text returns what a person sees of the elements of a selector, with a bar between them.
func (b *browser) text(selector string) string {
	b.Helper()
	return b.eval(`[...document.querySelectorAll(%q)].filter((e) => e.checkVisibility()).map((e) => e.innerText).join('|')`, selector)
}

// sees waits until the elements of a selector show a text.
func (b *browser) sees(selector, want string) {
	b.Helper()
	for began := time.Now(); !strings.Contains("^"+b.text(selector)+"$", want); time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			b.Fatalf("%s shows %.2000q, want %q", selector, b.text(selector), want)
		}
	}
}

// press presses a key, such as Tab.
func (b *browser) press(key string) {
	b.Helper()
	code := map[string]int{"Tab": 9, "Enter": 13, "Escape": 27, " ": 32, "ArrowUp": 38, "ArrowDown": 40}[key]
	text := map[string]string{"Enter": "\r", " ": " "}[key]
	b.send("Input.dispatchKeyEvent", object{"type": "keyDown", "key": key, "windowsVirtualKeyCode": code, "text": text})
	b.send("Input.dispatchKeyEvent", object{"type": "keyUp", "key": key, "windowsVirtualKeyCode": code})
}

// tabTo presses Tab until an element of a selector has the focus.
func (b *browser) tabTo(selector string) {
	b.Helper()
	for range 100 {
		if b.eval("document.activeElement.matches(%q)", selector) == "true" {
			return
		}
		b.press("Tab")
	}
	b.Fatalf("the keyboard does not reach %s", selector)
}

// aim scrolls to the first element of a selector, and returns its centre. The page does not get the next click if that misses.
const aim = `((e) => {
	window.aiming?.abort();
	Object.assign(window, { aiming: new AbortController(), isHit: false });
	addEventListener('click', (click) => {
		isHit = e.contains(click.target);
		if (isHit) return;
		click.stopPropagation();
		click.preventDefault();
	}, { capture: true, once: true, signal: aiming.signal });
	e.scrollIntoView({ block: 'nearest' });
	const r = e.getBoundingClientRect();
	return [r.x + r.width / 2, r.y + r.height / 2];
})(document.querySelector(%q))`

// click clicks the first element of a selector with the mouse. It tries again if new findings have moved the element.
func (b *browser) click(selector string) {
	b.Helper()
	await(b, "a click on "+selector, func() bool {
		var x, y float64
		_, err := fmt.Sscanf(b.eval(aim, selector), "%f,%f", &x, &y)
		check(b, err)
		for _, kind := range []string{"mousePressed", "mouseReleased"} {
			b.send("Input.dispatchMouseEvent", object{"type": kind, "x": x, "y": y, "button": "left", "clickCount": 1})
		}
		return b.eval("isHit") == "true"
	})
}
