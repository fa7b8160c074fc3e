// A store on modernc's SQLite, with a write-ahead log that it often moves into the database.
package main

import (
	"database/sql"
	"errors"

	"example.com/engines/store"
	_ "modernc.org/sqlite"
)

func main() {
	store.Serve(func() store.Engine {
		options := "?_pragma=journal_mode(wal)&_pragma=wal_autocheckpoint(20)&_pragma=synchronous"
		options += map[bool]string{true: "(full)", false: "(off)"}[store.Syncs]
		db := store.Must(sql.Open("sqlite", "file:"+store.Folder+"/data"+options))
		store.Must(db.Exec("create table if not exists keys (key blob primary key, value blob)"))
		return store.Engine{
			Get: func(key []byte) (value []byte, err error) {
				err = db.QueryRow("select value from keys where key = ?", key).Scan(&value)
				if errors.Is(err, sql.ErrNoRows) {
					return nil, nil
				}
				return value, err
			},
			Put: func(key, value []byte) error {
				_, err := db.Exec("replace into keys values (?, ?)", key, value)
				return err
			},
		}
	})
}
