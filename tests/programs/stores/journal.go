package main

import (
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

const (
	folder = "/tmp"
	path   = folder + "/journal"
)

// A journal keeps values in a file, as lines with a checksum.
type journal struct {
	file   *os.File
	values map[string]string
}

func record(key, value string) string {
	return fmt.Sprintf("%s %s %08x\n", key, value, crc32.ChecksumIEEE([]byte(key+value)))
}

// openJournal reads the journal up to its first damaged record. It then replaces the file, because its end can be torn,
// and because an earlier process can have left data that is not durable.
func openJournal() *journal {
	j := &journal{values: map[string]string{}}
	old, _ := os.ReadFile(path)
	isWhole := true
	for line := range strings.Lines(string(old)) {
		words := strings.Fields(line)
		if has("no-checksum") && len(words) > 1 {
			line = record(words[0], words[1])
		}
		if isWhole = len(words) > 1 && line == record(words[0], words[1]); !isWhole {
			break
		}
		j.values[words[0]] = words[1]
	}
	var err error
	if len(old) > 0 && (has("appends-behind-a-torn-tail") && !isWhole || has("trusts-the-page-cache") && isWhole) {
		j.file, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
		must(err)
		return j
	}
	if len(old) == 0 && has("trusts-the-name-of-a-private-file") {
		j.file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
		must(err)
		return j
	}
	j.replace()
	return j
}

// rewrite empties the file, and writes all values.
func (j *journal) rewrite() {
	must(j.file.Truncate(0))
	_, err := j.file.Seek(0, io.SeekStart)
	must(err)
	for _, key := range slices.Sorted(maps.Keys(j.values)) {
		_, err = j.file.WriteString(record(key, j.values[key]))
		must(err)
	}
}

// replace writes all values into a new file.
func (j *journal) replace() {
	next := path + ".new"
	var err error
	j.file, err = os.Create(next)
	must(err)
	j.rewrite()
	if !has("renames-before-sync") {
		must(j.file.Sync())
	}
	must(os.Rename(next, path))
	synced := folder
	if has("syncs-the-wrong-folder") {
		synced = "."
	}
	if !has("no-sync-of-the-folder") {
		names, err := os.Open(synced)
		must(err)
		must(names.Sync())
		must(names.Close())
	}
}

// save makes a value durable. After an error the state of the file is unknown, so the process ends.
func (j *journal) save(key, value string) bool {
	if has("rewrites-in-place") {
		j.rewrite()
	}
	_, err := j.file.WriteString(record(key, value))
	if err != nil && has("appends-behind-a-short-write") {
		return false
	}
	if !has("ignores-write-errors") {
		must(err)
	}
	switch {
	case has("no-sync"):
	case has("answers-before-sync"):
		go func() { must(j.file.Sync()) }()
	case has("repeats-a-failed-sync"):
		if j.file.Sync() != nil {
			must(j.file.Sync())
		}
	default:
		must(j.file.Sync())
	}
	j.values[key] = value
	return true
}
