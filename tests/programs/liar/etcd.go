package main

import (
	"encoding/json"
	"net/http"
	"slices"
)

type object = map[string]any

// An etcdRequest has the fields of all requests, and of the steps of a transaction.
type etcdRequest struct {
	Key, Value       []byte
	Compare, Success []etcdRequest
	Put              *etcdRequest `json:"request_put"`
	Delete           *etcdRequest `json:"request_delete_range"`
}

func serveEtcd(w http.ResponseWriter, r *http.Request) {
	var e etcdRequest
	if json.NewDecoder(r.Body).Decode(&e) != nil {
		return
	}

	operations := map[string]string{"range": "read", "put": "write", "deleterange": "delete"}
	parsed := request{operation: operations[r.PathValue("method")], key: string(e.Key), value: string(e.Value)}
	if len(e.Compare) > 0 {
		put := e.Success[0].Put
		parsed = request{operation: "cas", key: string(put.Key), old: string(e.Compare[0].Value), value: string(put.Value)}
	}

	body := object{}
	if parsed.operation == "" {
		body["responses"] = []object{{"response_range": object{"kvs": changePair(e.Success[1:])}}}
	} else {
		result := answer(parsed)
		w.WriteHeader(map[bool]int{false: http.StatusOK, true: http.StatusInternalServerError}[result.kind == "unknown"])
		body["succeeded"], body["kvs"] = result.kind == "done", pairs(parsed.key, result.values)
	}
	body["header"] = object{"revision": revision}
	_ = json.NewEncoder(w).Encode(body)
}

func pairs(key string, values []string) []object {
	if len(values) == 0 {
		return nil
	}
	return []object{{"key": []byte(key), "value": []byte(values[0]), "mod_revision": changedAt[key]}}
}

// pairOfTransactions has the two keys that the client's transactions change together.
var pairOfTransactions []object

// changePair performs the steps of a transaction after its read, and returns the keys before them.
func changePair(steps []etcdRequest) []object {
	mutex.Lock()
	defer mutex.Unlock()

	before := slices.Clone(pairOfTransactions)
	if len(steps) > 0 {
		revision++
		pairOfTransactions = nil
	}
	for _, step := range steps {
		if step.Delete == nil {
			pair := object{"key": step.Put.Key, "value": step.Put.Value, "mod_revision": revision}
			pairOfTransactions = append(pairOfTransactions, pair)
		}
	}
	return before
}
