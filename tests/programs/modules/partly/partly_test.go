package partly

import "testing"

func TestTwo(t *testing.T) {
	if Two() != 2 {
		t.Fail()
	}
}
