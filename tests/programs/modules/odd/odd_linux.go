// Package odd has a file for Linux that compiles only for amd64.
package odd

import "syscall"

// Name is that of the file.
const Name = "linux"

var _ = syscall.Iopl
