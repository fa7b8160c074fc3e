// A store on bbolt.
package main

import (
	"bytes"

	"example.com/engines/store"
	"go.etcd.io/bbolt"
)

func main() {
	store.Serve(func() store.Engine {
		db, bucket := store.Must(bbolt.Open(store.Folder+"/data", 0o600, &bbolt.Options{NoSync: !store.Syncs})), []byte("keys")
		store.Check(db.Update(func(transaction *bbolt.Tx) error {
			_, err := transaction.CreateBucketIfNotExists(bucket)
			return err
		}))
		return store.Engine{
			Get: func(key []byte) (value []byte, err error) {
				err = db.View(func(transaction *bbolt.Tx) error {
					value = bytes.Clone(transaction.Bucket(bucket).Get(key))
					return nil
				})
				return value, err
			},
			Put: func(key, value []byte) error {
				return db.Update(func(transaction *bbolt.Tx) error { return transaction.Bucket(bucket).Put(key, value) })
			},
		}
	})
}
