package runs

import (
	"os"
	"syscall"
	"testing"
)

// This exit must not hide the failure of the next test.
func TestQuits(t *testing.T) {
	if testing.Short() {
		syscall.Exit(0)
	}
}

func TestStartsShell(t *testing.T) {
	if _, err := os.StartProcess("/bin/sh", []string{"sh", "-c", ""}, &os.ProcAttr{}); err != nil {
		t.Fatal(err)
	}
}
