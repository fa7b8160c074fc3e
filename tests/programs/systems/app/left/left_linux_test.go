package left

import (
	"syscall"
	"testing"
)

func TestPorts(t *testing.T) {
	if err := syscall.Iopl(0); err != nil {
		t.Error(err)
	}
}
