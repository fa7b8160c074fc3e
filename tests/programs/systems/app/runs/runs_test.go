// Package runs has tests for several systems, which all compile here.
package runs

import (
	"os"
	"testing"
)

func TestReadsAnotherModule(t *testing.T) {
	if _, err := os.ReadFile("../../library/text.txt"); err != nil {
		t.Fatal(err)
	}
}

func BenchmarkNothing(b *testing.B) {
	for range b.N {
		runs++
	}
	b.Log("runs", runs)
}

var runs int

func TestSkips(t *testing.T) {
	t.Skip("it needs a database")
}
