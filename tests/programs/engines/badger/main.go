// A store on badger, which writes through mappings. Its files are small, and longer values go to its log of values.
package main

import (
	"errors"

	"example.com/engines/store"
	"github.com/dgraph-io/badger/v4"
)

func main() {
	store.Serve(func() store.Engine {
		options := badger.DefaultOptions(store.Folder).WithSyncWrites(store.Syncs).WithBlockCacheSize(1 << 20)
		db := store.Must(badger.Open(options.WithMemTableSize(64 << 10).WithValueThreshold(1 << 10).WithValueLogFileSize(1 << 20)))
		return store.Engine{
			Get: func(key []byte) ([]byte, error) {
				transaction := db.NewTransaction(false)
				defer transaction.Discard()
				item, err := transaction.Get(key)
				if errors.Is(err, badger.ErrKeyNotFound) {
					return nil, nil
				} else if err != nil {
					return nil, err
				}
				return item.ValueCopy(nil)
			},
			Put: func(key, value []byte) error {
				return db.Update(func(transaction *badger.Txn) error { return transaction.Set(key, value) })
			},
		}
	})
}
