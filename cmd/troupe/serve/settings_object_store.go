package serve

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/mirror/cloudauth"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/objects/s3"
)

const ObjectStoreUsage = "`location` of tiered storage: s3://BUCKET[/PREFIX][?region=REGION&endpoint=URL&credentials=role], or a " +
	"directory that all nodes share"

// OpenObjectStore returns the store that --object-store names, or nil if it is empty. It does not contact the store.
func OpenObjectStore(location string, lookup func(string) (string, bool)) (objects.Store, error) {
	if location == "" {
		return nil, nil
	}
	if !strings.Contains(location, "://") && !strings.HasPrefix(location, "s3:") {
		if err := input.CheckPath(location); err != nil {
			return nil, fmt.Errorf("invalid object-store: %w", err)
		}
		dir, err := filepath.Abs(location)
		return objects.Directory(dir), err
	}
	bucket, err := openBucket(location, lookup)
	if err != nil {
		return nil, fmt.Errorf("object-store: %w", err)
	}
	return bucket, nil
}

func openBucket(location string, lookup func(string) (string, bool)) (*s3.Bucket, error) {
	getenv := func(name string) string {
		value, _ := lookup(name)
		return strings.TrimSpace(value)
	}
	at, err := s3.ParseLocation(location, getenv)
	if err != nil {
		return nil, err
	}
	if at.Role {
		role := cloudauth.AWSRole(clock.System(), lookup)
		return s3.New(at, func(ctx context.Context) (s3.Key, error) {
			k, err := role(ctx)
			return s3.Key{ID: k.AccessKey, Secret: k.SecretKey, Token: k.SessionToken}, err
		})
	}
	key := s3.Key{ID: getenv("AWS_ACCESS_KEY_ID"), Secret: getenv("AWS_SECRET_ACCESS_KEY"), Token: getenv("AWS_SESSION_TOKEN")}
	if key.ID == "" || key.Secret == "" {
		return nil, errors.New("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add credentials=role to the URL for a cloud role")
	}
	return s3.New(at, func(context.Context) (s3.Key, error) { return key, nil })
}

// StoreFlags lets a command find the object store as serve does, and returns the function that opens it.
func StoreFlags(s cli.Shell, c *cobra.Command) (open func() (objects.Store, error)) {
	var set settings
	all := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	set.declare(all)
	c.Flags().AddFlag(all.Lookup("config"))
	c.Flags().AddFlag(all.Lookup("object-store"))
	return func() (objects.Store, error) {
		if err := set.resolve(all, s.Lookup); err != nil {
			return nil, err
		}
		store, err := OpenObjectStore(set.objectStore, s.Lookup)
		if err != nil {
			return nil, cli.Misuse(err)
		}
		if store == nil {
			return nil, cli.Misusef("no object store is set: give --object-store, --config or %s", cli.Variable("object-store"))
		}
		return store, nil
	}
}
