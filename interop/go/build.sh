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
# -p=2: the build is heavy, and others share the machine. GOMAXPROCS=1: the compiler needs less processor time with one thread.
build() (cd "$1" && GOTOOLCHAIN=local GOMAXPROCS=1 go build -tags="$1" -p=2 -trimpath -buildvcs=false -ldflags='-s -w' -o "../bin/go-$1" .)

# The first build compiles what all share. The others run together, so that no processor waits for a download or for the linker.
[ $# -gt 0 ] || set -- p p2 old s
build "$1"
shift
builds=
for state; do
	build "$state" &
	builds="$builds $!"
done
status=0
for pid in $builds; do wait "$pid" || status=1; done
exit $status
