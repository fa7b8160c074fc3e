// A store on badger, which writes through mappings. Its files are small, and longer values go to its log of values.
package main

import (
	"errors"
	"log"
	"os"
	"path/filepath"

	"example.com/engines/store"
	"github.com/dgraph-io/badger/v4"
	formats "github.com/dgraph-io/badger/v4/options"
)

// removeEmptyLogs removes logs of 0 bytes, at which Open fails with "Create a new file". A log has that size for a moment when badger
// creates or deletes it, so a crash or a kill can leave one.
func removeEmptyLogs() {
	for _, entry := range store.Must(os.ReadDir(store.Folder)) {
		kind := filepath.Ext(entry.Name())
		if (kind == ".mem" || kind == ".vlog") && store.Must(entry.Info()).Size() == 0 {
			log.Print("removing the empty log ", entry.Name())
			store.Check(os.Remove(filepath.Join(store.Folder, entry.Name())))
		}
	}
}

func main() {
	store.Serve(func() store.Engine {
		options := badger.DefaultOptions(store.Folder).WithSyncWrites(store.Syncs).WithBlockCacheSize(1 << 20)
		options = options.WithMemTableSize(32 << 10).WithValueThreshold(4 << 10).WithValueLogFileSize(1 << 20)
		options = options.WithNumLevelZeroTables(2).WithCompression(formats.None)
		if store.Repairs {
			removeEmptyLogs()
		}
		db := store.Must(badger.Open(options))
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
