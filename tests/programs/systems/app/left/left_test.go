// Package left has a test that needs a system call of amd64, and one that ends the program.
package left

import (
	"os"
	"testing"
)

func TestExit(t *testing.T) {
	os.Exit(5)
}
