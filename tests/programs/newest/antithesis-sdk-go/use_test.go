// Package sdk has a true assertion, which passes, and a false one, which fails its test.
package sdk

import (
	"testing"

	"github.com/antithesishq/antithesis-sdk-go/assert"
)

func TestWorks(*testing.T) { assert.Always(true, "is true", nil) }

func TestIsCaught(*testing.T) { assert.Always(false, "is false on purpose", nil) }
