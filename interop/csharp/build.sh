#!/bin/sh
# `build.sh [OUTPUT [READY_MADE]]` builds OUTPUT/peer for this machine. It runs without .NET. scripts/prepare.mjs calls this script.
# If NuGet is not available, the libraries and the runtime come from READY_MADE, the folder of another build of the peer.
# Exits with 3 if they are available from neither.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
output=${1:-$here/bin}
ready_made=${2:-$here/../../.cache/peers/csharp}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
# No build server stays behind.
run() { "${DOTNET:-dotnet}" "$@" "$here/peer.csproj" --artifacts-path "$work" --disable-build-servers -p:Configuration=Release; }

if run restore --use-current-runtime -p:SelfContained=true >"$work/restore.log"; then
	run publish --no-restore --use-current-runtime --self-contained -o "$output"
	echo NuGet >"$output/libraries.txt"
elif ! grep -q 'NU1301\|NU1100' "$work/restore.log"; then
	cat "$work/restore.log"
	exit 1
elif [ -f "$ready_made/Proto.Cluster.dll" ]; then
	ready_made=$(cd "$ready_made" && pwd -P)
	run build --source "$work" -p:ReadyMadePeer="$ready_made" -p:UseAppHost=false -p:NuGetAudit=false -o "$work/out"
	mkdir -p "$output"
	cp -R "$ready_made/." "$output"
	cp "$work/out/peer.dll" "$output"
	echo 'the archive' >"$output/libraries.txt"
else
	echo "NuGet is not available, and there is no ready-made peer with the libraries" >&2
	exit 3
fi
