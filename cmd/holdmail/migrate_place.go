package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/redis"
)

// place is a Redis server or a data folder, as the user has named it.
type place struct{ appliance.Mail }

func placeIn(folder string) place {
	return place{appliance.Mail{File: filepath.Join(folder, config.DatabaseName)}}
}

func parsePlace(text string, c config.Config) (place, error) {
	switch {
	case text == "redis", strings.EqualFold(text, "redis") && !cli.Exists(text):
		return place{appliance.Mail{Redis: c.RedisURL}}, nil
	case redis.Shown(text) != "":
		return place{appliance.Mail{Redis: text}}, nil
	}
	switch info, err := os.Stat(text); {
	case err == nil && !info.IsDir():
		return place{}, fmt.Errorf("%s is a file: name the data folder that it is in", text)
	case err != nil && strings.Contains(text, ":"): // the text may have a password
		return place{}, errors.New("--from and --to want a folder or " + redis.AddressForm)
	}
	return placeIn(text), nil
}

func (p place) isRedis() bool { return p.Redis != "" }

// String returns the place without a password.
func (p place) String() string {
	if p.isRedis() {
		return redis.Shown(p.Redis)
	}
	return filepath.Dir(p.File)
}

// copyDatabase copies the database of a relay, which may be running, into a file on the same disk. The file has no
// name, so nothing is left of it after a crash.
func (m migrate) copyDatabase(ctx context.Context, c config.Config, from place) (*os.File, error) {
	if _, err := os.Stat(from.File); err != nil {
		return nil, fmt.Errorf("there is no mail: %w", err)
	}
	folder, err := bolt.MakeTemporaryFolder(from.File)
	if err != nil {
		return nil, err
	}
	to, err := os.Create(filepath.Join(folder, "copy"))
	if err := errors.Join(err, os.RemoveAll(folder)); err != nil {
		return nil, err
	}
	if _, err = m.relayOf(ctx, c, from).copyTo(ctx, to); err != nil {
		return nil, errors.Join(err, to.Close())
	}
	return to, nil
}

// relayOf returns the relay that is running in a data folder, or one that is not running.
func (m migrate) relayOf(ctx context.Context, c config.Config, from place) foundRelay {
	folder := filepath.Dir(from.File)
	if relay, err := m.findRelay(ctx); err == nil && relay.socket != "" && sameFile(relay.folder, folder) {
		return relay
	}
	c.Engine, c.DataFolder = "bolt", folder
	return foundRelay{folder: folder, config: c}
}
