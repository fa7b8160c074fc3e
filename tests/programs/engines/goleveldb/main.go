// A store on goleveldb, with a small buffer, so that it often flushes and compacts.
//
// go.mod names a commit after the last release. Version 1.0.0 does not sync a new manifest, and often cannot open its files after a crash.
package main

import (
	"errors"

	"example.com/engines/store"
	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/opt"
)

func main() {
	store.Serve(func() store.Engine {
		// Compressed, a table of the client's values would fit into one sector, and never tear.
		options := &opt.Options{WriteBuffer: 32 << 10, Compression: opt.NoCompression}
		db := store.Must(leveldb.OpenFile(store.Folder, options))
		return store.Engine{
			Get: func(key []byte) ([]byte, error) {
				value, err := db.Get(key, nil)
				if errors.Is(err, leveldb.ErrNotFound) {
					return nil, nil
				}
				return value, err
			},
			Put: func(key, value []byte) error { return db.Put(key, value, &opt.WriteOptions{Sync: store.Syncs}) },
		}
	})
}
