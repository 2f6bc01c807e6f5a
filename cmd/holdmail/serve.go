package main

import (
	"context"
	"errors"
	"log/slog"
	"os"

	"github.com/holdmail/holdmail/appliance"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/systemd"
)

// serve runs the relay. Its flags are the settings of the relay.
type serve struct{ config.Flags }

// Run serves until ctx ends. After an error, systemctl status shows the reason.
func (s serve) Run(ctx context.Context) error {
	err := s.serve(ctx)
	if err != nil {
		_ = systemd.Status(err.Error()) // the log has the reason, too
	}
	return err
}

func (s serve) serve(ctx context.Context) error {
	config, warnings, err := config.Load(s.Flags, os.Environ())
	if err != nil {
		return err
	}
	config.Version = linkedVersion()
	log := cli.NewLog(config, os.Stderr, os.Getenv("JOURNAL_STREAM"))
	// net/http logs broken answers of other servers to the default log. Log them at debug
	// level only.
	slog.SetLogLoggerLevel(slog.LevelDebug)
	slog.SetDefault(log)
	for _, w := range warnings {
		log.Warn(w)
	}
	relay, err := appliance.New(ctx, config, log)
	if ctx.Err() != nil && relay == nil {
		log.Info("holdmail was stopped while it started")
		return nil
	}
	if err != nil {
		return err
	}
	err = relay.Serve(ctx)
	return errors.Join(err, relay.Close())
}
