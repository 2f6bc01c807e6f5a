// Package relaycmd has the commands with which an operator inspects and configures the relay on this machine: status,
// page, health, doctor, config, mailbox, openpayload, and setup with --https, --close or --home.
//
// It does not copy or move mail.
package relaycmd
