// Package atlogin has what runs holdmail pull from a user's login on macOS and Windows: the definitions for launchd and
// for the Task Scheduler, and a log, which neither of them keeps.
//
// It calls neither, so it works on each system.
package atlogin

import (
	"encoding/xml"
	"fmt"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

const (
	// Name is the label of the LaunchAgent, and the name of the task.
	Name = "holdmail-pull"
	// Flag follows pull in both definitions.
	Flag = "--service"
)

// agent gives pull the times of its unit for systemd. With any other ProcessType, launchd throttles the processor time
// and the disk access of pull and of the programs of its hooks, while a sender may be waiting for their answer.
const agent = `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key><string>` + Name + `</string>
  <key>ProgramArguments</key>
  <array><string>%s</string><string>pull</string><string>` + Flag + `</string></array>
  <key>WorkingDirectory</key><string>%s</string>
  <key>EnvironmentVariables</key>
  <dict><key>PATH</key><string>%s</string></dict>
  <key>ProcessType</key><string>Interactive</string>
  <key>RunAtLoad</key><true/>
  <key>KeepAlive</key><true/>
  <key>ThrottleInterval</key><integer>30</integer>
  <key>ExitTimeOut</key><integer>30</integer>
</dict>
</plist>
`

// Agent returns a LaunchAgent that runs the program in a folder, with searchPath as its PATH.
func Agent(program, folder, searchPath string) []byte {
	return fmt.Appendf(nil, agent, escaped(program), escaped(folder), escaped(searchPath))
}

// task has a second trigger, which starts pull within a minute whenever it does not run. The Task Scheduler's own restart
// is only for a program that cannot be started, and conhost does not pass on the exit code anyway. Priority 5 is that
// of an ordinary program.
const task = `<?xml version="1.0" encoding="UTF-16"?>
<Task version="1.2" xmlns="http://schemas.microsoft.com/windows/2004/02/mit/task">
  <RegistrationInfo><Description>holdmail pull, webhook deliveries from a relay</Description></RegistrationInfo>
  <Triggers>
    <LogonTrigger><UserId>%[3]s</UserId></LogonTrigger>
    <TimeTrigger>
      <StartBoundary>2020-01-01T00:00:00Z</StartBoundary>
      <Repetition><Interval>PT1M</Interval></Repetition>
    </TimeTrigger>
  </Triggers>
  <Principals>
    <Principal id="User">
      <UserId>%[3]s</UserId>
      <LogonType>InteractiveToken</LogonType>
      <RunLevel>LeastPrivilege</RunLevel>
    </Principal>
  </Principals>
  <Settings>
    <MultipleInstancesPolicy>IgnoreNew</MultipleInstancesPolicy>
    <DisallowStartIfOnBatteries>false</DisallowStartIfOnBatteries>
    <StopIfGoingOnBatteries>false</StopIfGoingOnBatteries>
    <ExecutionTimeLimit>PT0S</ExecutionTimeLimit>
    <Priority>5</Priority>
  </Settings>
  <Actions Context="User">
    <Exec>
      <Command>%%SystemRoot%%\System32\conhost.exe</Command>
      <Arguments>--headless "%[1]s" pull ` + Flag + `</Arguments>
      <WorkingDirectory>%[2]s</WorkingDirectory>
    </Exec>
  </Actions>
</Task>
`

// Task returns a scheduled task that runs the program in a folder, without a window, while the user is logged on.
// It is in UTF-16, as schtasks wants it.
func Task(program, folder, user string) (saved []byte) {
	text := fmt.Sprintf(task, escaped(program), escaped(folder), escaped(user))
	encoder := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder()
	saved, _ = encoder.Bytes([]byte(strings.ReplaceAll(text, "\n", "\r\n"))) // UTF-16 has each character
	return saved
}

func escaped(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder does not fail
	return b.String()
}
