#!/bin/sh
# Calls virtual actors with the `nats` tool: a request, a publish and an error.
#   NATS_URL=nats://127.0.0.1:4222 ./client.sh
set -eu

# call SUBJECT JSON [HEADER…]: prints the reply. Returns 1 if it is an error: {code,message,retryable,outcome}.
call() {
	subject=$1 body=$2
	shift 2
	for header; do
		set -- "$@" -H "$header"
		shift
	done
	# The tool prints headers to stderr, and exits with 0 even if the reply is an error.
	reply=$(nats request "$subject" "$body" --no-templates "$@" 2>&1)
	printf '%s\n' "$reply" | grep '^{'
	case $reply in *'Grain-Error: '*) return 1 ;; esac
}

call grain.Hello.Roger.SayHello '{"name":"shell"}' 'X-Tenant: north' 'Grain-Timeout: 2s'

# Write a dot in an identity as %2E. In protobuf's JSON format, 64-bit numbers are strings.
nats publish grain.Counter.shell%2Evisits.Increment '{"delta":"2"}' --no-templates 2>/dev/null
call grain.Counter.shell%2Evisits.Increment '{"delta":"1"}'

if ! error=$(call grain.Nobody.x.SayHello '{}'); then
	case $error in
	*'"retryable":true,"outcome":"not-applied"'*) echo "try again later: $error" ;;
	*) echo "do not retry: $error" ;;
	esac
fi
