// Package monitor finds and tells what is wrong, in the packages below it: the doctors, alerts, notifications, the control socket
// and the history of deliveries.
//
// The room monitor may import: pull, hooks, network, status, outgoing, storage, webhook, base.
package monitor
