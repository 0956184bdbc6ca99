module protogate/hello

go 1.21

require (
	github.com/asynkron/protoactor-go v0.0.0-20230414121700-22ab527f4f7a
	google.golang.org/protobuf v1.31.0
)
