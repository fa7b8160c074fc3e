package coin

import (
	"math/rand/v2"
	"testing"
)

func TestCoin(t *testing.T) {
	if rand.IntN(2) == 1 {
		t.Fatal("tails")
	}
}
