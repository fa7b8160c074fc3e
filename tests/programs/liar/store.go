package main

import "slices"

var (
	// data has one value for a register or a lock, and the elements for a collection.
	data = map[string][]string{}
	// earlier has the data before its last change.
	earlier = map[string][]string{}

	// revision counts the changes, and changedAt has the last one of each key.
	revision  = 1
	changedAt = map[string]int{}
)

func set(key string, values ...string) reply {
	if !slices.Equal(data[key], values) {
		revision++
		earlier[key], data[key], changedAt[key] = data[key], values, revision
	}
	return reply{kind: "done"}
}

func found(values []string) reply {
	if len(values) == 0 {
		return reply{kind: "missing"}
	}
	return reply{kind: "value", values: values}
}

// perform is the correct server.
func perform(r request) reply {
	values := data[r.key]
	switch workload + " " + r.operation {
	case "register write":
		return set(r.key, r.value)
	case "register delete":
		return set(r.key)
	case "register cas":
		if slices.Equal(values, []string{r.old}) {
			return set(r.key, r.value)
		}
	case "set write", "log write", "queue write":
		return set(r.key, append(slices.Clone(values), r.value)...)
	case "queue read":
		if len(values) > 0 {
			set(r.key, values[1:]...)
		}
		return found(values[:min(len(values), 1)])
	case "lock write":
		if len(values) == 0 {
			return set(r.key, r.value)
		}
	case "lock delete":
		if slices.Equal(values, []string{r.value}) {
			return set(r.key)
		}
	default:
		return found(values)
	}
	return reply{kind: "mismatch"}
}

// oldValue answers a read with data that has changed since, or with an element that stays in its queue.
func oldValue(r request) reply {
	if workload == "queue" {
		return found(data[r.key][:min(len(data[r.key]), 1)])
	}
	if len(earlier[r.key]) == 0 {
		return perform(r)
	}
	return found(earlier[r.key])
}
