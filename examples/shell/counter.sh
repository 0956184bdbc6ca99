#!/bin/sh
# The virtual actor Counter of proto/demo/hello.proto, with the `nats` tool and jq. The gateway stores its state (docs/programs.md).
#   NATS_URL=nats://127.0.0.1:4222 ./counter.sh
set -eu

# The tool runs this script again for each request, and replies with its output.
[ -n "${NATS_REQUEST_SUBJECT:-}" ] || exec nats reply 'actor.Counter.>' --queue counter --command "sh '$0'"

# The method is the last part of the subject. In JSON, 64-bit numbers are strings, and a field with the value 0 is missing.
printf '%s' "$NATS_REQUEST_BODY" | jq -c --arg method "${NATS_REQUEST_SUBJECT##*.}" '
	((.state // 0) + (.message.delta // 0 | tonumber)) as $value
	| if $value < 0 then error("a counter cannot be negative")
	elif $method == "Increment" then { state: $value, message: { value: $value } }
	elif $method == "Current" then { message: { value: $value } }
	else { state: null } end'
