// Package assertions has tests that only the SDK of Antithesis can fail.
package assertions

import (
	"testing"

	"github.com/antithesishq/antithesis-sdk-go/assert"
)

func pay(balance, amount int) {
	assert.Always(balance >= amount, "the balance covers each payment", map[string]any{"balance": balance})
	assert.Sometimes(amount > 1_000, "a payment is large", nil)
	assert.Sometimes(amount > 0, "a payment is made", nil)
	if amount < 0 {
		assert.Reachable("a payment is a refund", nil)
	}
}

func TestCovered(*testing.T) { pay(5, 3) }

func TestOverdrawn(*testing.T) { pay(2, 3) }
