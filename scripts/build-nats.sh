#!/bin/sh
# Builds the nats command into .cache/examples, for test/project/examples. `nats micro` and examples/shell were tested with this version.
set -eu
cd "$(dirname "$0")/.."
export PATH="$PATH:/usr/local/go/bin" GOTOOLCHAIN=local GOBIN="$PWD/.cache/examples"
if command -v nats >/dev/null || [ -x "$GOBIN/nats" ]; then exit; fi
# One process, so that the tests still get processor time.
exec go install -p=1 -ldflags='-s -w' github.com/nats-io/natscli/nats@v0.3.0
