#!/bin/sh
# Generates hello/ and gateway/ of each module with the generators of its own revision. Building does not need it.
# `regenerate.sh --check` changes nothing, and fails if the committed code differs. Needs Go on the PATH, and `npm install` for buf.
set -eu
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export GOTOOLCHAIN=local

# Folder for the code, then what buf generates from.
generate() {
	out=$work/code/$1
	shift
	plugin() { printf '{"local":"%s/%s/%s","out":"%s","opt":"paths=source_relative"}' "$work" "$state" "$1" "$out"; }
	../../node_modules/.bin/buf generate "$@" --template "{\"version\":\"v2\",\"plugins\":[$(plugin protoc-gen-go),$(plugin "$grains")]}"
}

for state in old p p2 s; do
	grains=protoc-gen-go-grain
	[ $state != old ] || grains=protoc-gen-gograinv2
	(cd $state && go build -o "$work/$state/" google.golang.org/protobuf/cmd/protoc-gen-go "github.com/asynkron/protoactor-go/protobuf/$grains")
	generate $state/hello . --path hello.proto
	# The old generator cannot use a type of another file.
	[ $state != old ] || continue
	generate $state/hello/zoo . --path zoo.proto
	generate $state ../../proto --path ../../proto/gateway/nats.proto
done

if [ "${1:-}" != --check ]; then
	cp -R "$work/code/." .
	exit
fi
for folder in */hello */gateway; do
	diff -r -u -x go.mod "$folder" "$work/code/$folder"
done
