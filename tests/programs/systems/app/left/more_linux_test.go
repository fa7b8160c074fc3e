package left

import "testing"

var isPrepared bool

func TestPrepares(*testing.T) { isPrepared = true }

func TestNeedsAnEarlierTest(t *testing.T) {
	if !isPrepared {
		t.Error("not prepared")
	}
}

func TestCrashes(*testing.T) { panic("crash") }

func TestFailsAfterACrash(t *testing.T) { t.Error("always") }
