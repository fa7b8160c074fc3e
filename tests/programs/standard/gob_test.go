// Prints a hash of random streams of gob, which must be the same in plain Go.
package standard

import (
	"bytes"
	"crypto/sha256"
	"encoding/gob"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"
)

type Plain struct {
	Term    int
	Command any
	IsValid bool
	Lasts   time.Duration
}

type Other struct {
	Name    string
	Command any
}

type Message struct {
	Entries []Plain
	Others  []Other
	Values  []any
}

func TestStreams(t *testing.T) {
	gob.Register(Other{})
	random, hash := rand.New(rand.NewPCG(1, 2)), sha256.New()
	number := func() int { return int(random.Uint64()) >> random.IntN(70) * random.IntN(2) }
	command := func() any {
		return []any{nil, number(), number(), int64(number()), "text", Other{"a", number()}}[random.IntN(6)]
	}
	for range 500 {
		var sent, got Message
		for range random.IntN(6) {
			sent.Entries = append(sent.Entries, Plain{number(), command(), number() < 0, time.Duration(number())})
			sent.Others, sent.Values = append(sent.Others, Other{"b", command()}), append(sent.Values, command())
		}
		var stream bytes.Buffer
		if err := gob.NewEncoder(&stream).Encode(sent); err != nil {
			t.Fatal(err)
		}
		hash.Write(stream.Bytes())
		if err := gob.NewDecoder(&stream).Decode(&got); err != nil || !reflect.DeepEqual(got, sent) {
			t.Fatalf("%v: got %v, sent %v", err, got, sent)
		}
	}
	fmt.Printf("hash %x\n", hash.Sum(nil))
}
