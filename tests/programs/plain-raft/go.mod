module plain-raft

go 1.26
