module example.com/assertions

go 1.25

require github.com/antithesishq/antithesis-sdk-go v0.9.0-default-no-op
