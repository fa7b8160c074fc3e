//go:build !linux

package store

import "os"

// Sync forgets the disk.
func Sync(*os.File) (string, error) { return "no file", nil }

// Mount does nothing.
func Mount() error { return nil }
