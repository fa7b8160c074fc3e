//go:build !linux

package odd

// Name is that of the file.
const Name = "portable"
