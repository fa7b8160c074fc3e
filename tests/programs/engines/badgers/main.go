// A store that spreads its keys over three databases of badger. Each has the default options, so it maps 2 GiB for its log of values.
package main

import (
	"errors"
	"fmt"
	"hash/crc32"

	"example.com/engines/store"
	"github.com/dgraph-io/badger/v4"
)

const databaseCount = 3

func open(index int) *badger.DB {
	return store.Must(badger.Open(badger.DefaultOptions(fmt.Sprint(store.Folder, "/", index))))
}

func get(db *badger.DB, key []byte) ([]byte, error) {
	transaction := db.NewTransaction(false)
	defer transaction.Discard()
	item, err := transaction.Get(key)
	if errors.Is(err, badger.ErrKeyNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return item.ValueCopy(nil)
}

func put(db *badger.DB, key, value []byte) error {
	return db.Update(func(transaction *badger.Txn) error { return transaction.Set(key, value) })
}

// checkLargeValues writes a value that is too large for a table, so that it goes to the log of values. It must outlast a Close.
func checkLargeValues(databases []*badger.DB) {
	key := []byte("large")
	for index, db := range databases {
		value := make([]byte, 2<<20)
		value[len(value)-1] = byte(index)
		store.Check(put(db, key, value))
	}

	for index := range databases {
		store.Check(databases[index].Close())
		databases[index] = open(index)
		if value := store.Must(get(databases[index], key)); value[len(value)-1] != byte(index) {
			panic("a database has the value of another")
		}
	}
}

func main() {
	store.Serve(func() store.Engine {
		databases := make([]*badger.DB, databaseCount)
		for index := range databases {
			databases[index] = open(index)
		}
		checkLargeValues(databases)

		databaseOf := func(key []byte) *badger.DB { return databases[crc32.ChecksumIEEE(key)%databaseCount] }
		return store.Engine{
			Get: func(key []byte) ([]byte, error) { return get(databaseOf(key), key) },
			Put: func(key, value []byte) error { return put(databaseOf(key), key, value) },
		}
	})
}
