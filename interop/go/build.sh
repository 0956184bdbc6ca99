#!/bin/sh
# Builds bin/go-old, bin/go-p, bin/go-p2 and bin/go-s, or only the given ones (`build.sh s`). Works from any directory; unchanged sources cost a second.
set -eu
cd "$(dirname "$0")"

# Where the official archive installs to, for machines that do not have it on the PATH.
PATH=$PATH:/usr/local/go/bin
if ! command -v go >/dev/null; then
	echo "interop/go/build.sh: no Go toolchain found, the Go peers cannot be built (needs go 1.25.3 or later)" >&2
	exit 1
fi

# GOTOOLCHAIN=local: an old toolchain is an error here, not a silent download of a newer one.
# -p=2: the build is heavy, and others share the machine.
export GOTOOLCHAIN=local
for state in ${*:-p p2 old s}; do
	(cd "$state" && go build -tags="$state" -p=2 -trimpath -buildvcs=false -ldflags='-s -w' -o "../bin/go-$state" .)
done
