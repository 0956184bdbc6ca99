// Not built by itself: old/, p/, p2/ and s/ choose the revision of the library and the generated hello package.
module protogate/peer

go 1.21

require (
	github.com/asynkron/protoactor-go v0.0.0-20230414121700-22ab527f4f7a
	github.com/hashicorp/consul/api v1.26.1
	google.golang.org/grpc v1.60.1
	google.golang.org/protobuf v1.31.0
	protogate/hello v0.0.0
)
