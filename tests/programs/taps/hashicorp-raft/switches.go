package main

import (
	"flag"
	"fmt"
	"log"
	"strings"
)

// enabled has the value of each switch, by its name.
var enabled = map[string]*bool{}

// newSwitch declares a name for the flag -use.
func newSwitch(name string) *bool {
	enabled[name] = new(bool)
	return enabled[name]
}

// parseFlags rejects unknown switches, because a misspelled case would pass without testing anything.
func parseFlags() {
	flag.Func("use", `the switches, joined by "+", or "plain" for none`, func(names string) error {
		if names == "plain" {
			return nil
		}
		for name := range strings.SplitSeq(names, "+") {
			if enabled[name] == nil {
				return fmt.Errorf("unknown switch %q", name)
			}
			*enabled[name] = true
		}
		return nil
	})
	flag.Parse()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
