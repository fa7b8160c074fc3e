package main

import (
	"errors"
	"log"
	"os"
	"time"
)

func save(name string) {
	file, err := os.Create("/tmp/" + name)
	if err != nil || errors.Join(file.Sync(), file.Close()) != nil {
		log.Fatal("cannot save ", name)
	}
	folder, err := os.Open("/tmp")
	if err != nil || errors.Join(folder.Sync(), folder.Close()) != nil {
		log.Fatal("cannot save the name of ", name)
	}
}

// saveInOrder makes S2 save a log often, and then two other files once. The index must never exist without the data.
func saveInOrder(first, second string) {
	if os.Args[1] != "2" {
		return
	}
	_, noIndex := os.Stat("/tmp/index")
	if _, noData := os.Stat("/tmp/data"); noIndex == nil && noData != nil {
		log.Fatal("an index without data")
	}
	for range 100 {
		save("log")
		time.Sleep(10 * time.Millisecond)
	}
	save(first)
	save(second)
}
