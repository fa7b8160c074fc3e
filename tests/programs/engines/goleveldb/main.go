// A store on goleveldb, with a small buffer, so that it often flushes and compacts.
package main

import (
	"errors"

	"example.com/engines/store"
	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/opt"
)

func main() {
	store.Serve(func() store.Engine {
		db := store.Must(leveldb.OpenFile(store.Folder, &opt.Options{WriteBuffer: 32 << 10}))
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
