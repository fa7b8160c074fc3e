// A store on pebble, with small tables in memory, so that it often flushes and compacts.
package main

import (
	"bytes"
	"errors"

	"example.com/engines/store"
	"github.com/cockroachdb/pebble/v2"
)

func main() {
	store.Serve(func() store.Engine {
		options := &pebble.Options{MemTableSize: 32 << 10}
		// Compressed, a table of the client's values would hardly fill two sectors.
		options.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
		db := store.Must(pebble.Open(store.Folder, options))
		return store.Engine{
			Get: func(key []byte) ([]byte, error) {
				value, closer, err := db.Get(key)
				if errors.Is(err, pebble.ErrNotFound) {
					return nil, nil
				} else if err != nil {
					return nil, err
				}
				return bytes.Clone(value), closer.Close()
			},
			Put: func(key, value []byte) error { return db.Set(key, value, &pebble.WriteOptions{Sync: store.Syncs}) },
		}
	})
}
