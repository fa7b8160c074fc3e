# shellcheck shell=bash disable=SC2034,SC2154 # .ci/suites includes this file, and they share variables.
# The suites of Rust.
rust_suites=()
