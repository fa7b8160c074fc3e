package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"time"
)

// save replaces a file as the textbooks say: write, sync, rename, and sync the folder. It reports every error.
func save(name, text string, syncsFolder bool) error {
	os.Remove(name + ".new")
	file, err := os.Create(name + ".new")
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err = file.WriteString(text); err != nil {
		return err
	}
	if err = file.Sync(); err != nil {
		return err
	}
	if err = os.Rename(name+".new", name); err != nil || !syncsFolder {
		return err
	}
	folder := must(os.Open("/tmp"))
	defer folder.Close()
	return folder.Sync()
}

func names(style string) {
	text, err := os.ReadFile("/tmp/state")
	fmt.Printf("found %q, %v\n", text, err)
	switch style {
	case "retry":
		for version := 1; version <= 4; version++ {
			fmt.Println("save", version, save("/tmp/state", fmt.Sprint(version), true))
			time.Sleep(time.Second)
		}
	case "other":
		// The rename is followed only by the sync of another file that has not changed.
		if err != nil {
			other := must(os.Create("/tmp/other"))
			fmt.Println("save old", save("/tmp/state", "old", true), "save new", save("/tmp/state", "new", false), other.Sync())
		}
	}
}

// wal appends lines of 16 equal letters, and syncs each. At its start it drops a torn last line, and refuses other damage.
func wal() {
	file := must(os.OpenFile("/tmp/wal", os.O_CREATE|os.O_RDWR, 0o600))
	line := []byte("aaaaaaaaaaaaaaa\n")
	log := must(io.ReadAll(file))
	whole := max(len(log)/16-1, 0)
	if !bytes.Equal(log[:whole*16], bytes.Repeat(line, whole)) {
		fmt.Println("the log is damaged")
		os.Exit(1)
	}
	for at := int64(whole * 16); ; at += 16 {
		must(file.WriteAt(line, at))
		must(0, file.Sync())
		time.Sleep(200 * time.Millisecond)
	}
}
