// The output of the SDK of Antithesis, for its versions that need cgo.

package internal

import (
	"encoding/json"
	"math/rand"
	"os"
)

func Json_data(value any) error {
	line, err := json.Marshal(value)
	if err == nil && os.Getenv(localOutputEnvVar) != "" {
		_, err = os.Stdout.Write(append(line, '\n'))
	}
	return err
}

func Get_random() uint64 { return rand.Uint64() }

func Notify(uint64) bool { return false }

func InitCoverage(uint64, string) uint64 { return 0 }
