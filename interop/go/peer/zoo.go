//go:build !old

package peer

import (
	"errors"

	"github.com/asynkron/protoactor-go/cluster"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"protogate/hello"
	"protogate/hello/zoo"
)

func init() {
	grains["Feeder"] = generated(zoo.File_zoo_proto, zoo.NewFeederKind, zoo.GetFeederGrainClient, func() zoo.Feeder { return &zooGrain{} })
	grains["Keeper"] = generated(zoo.File_zoo_proto, zoo.NewKeeperKind, zoo.GetKeeperGrainClient, func() zoo.Keeper { return &zooGrain{} })
}

type zooGrain struct{ base }

func (*zooGrain) ReceiveDefault(cluster.GrainContext) {}

func (*zooGrain) OtherPackage(r *hello.Add, _ cluster.GrainContext) (*hello.Total, error) {
	return &hello.Total{Value: r.Delta}, nil
}

func (*zooGrain) NoArgument(*emptypb.Empty, cluster.GrainContext) (*hello.Total, error) {
	return &hello.Total{Value: 7}, nil
}

func (*zooGrain) NoResult(*hello.Add, cluster.GrainContext) (*emptypb.Empty, error) {
	return &emptypb.Empty{}, nil
}

func (*zooGrain) Neither(*emptypb.Empty, cluster.GrainContext) (*emptypb.Empty, error) {
	return nil, nil
}

func (*zooGrain) Null(*hello.Add, cluster.GrainContext) (*hello.Total, error) {
	return nil, nil
}

func (*zooGrain) Fail(*hello.Add, cluster.GrainContext) (*hello.Total, error) {
	return nil, errors.New("the zoo is closed")
}

func (*zooGrain) Length(r *wrapperspb.StringValue, _ cluster.GrainContext) (*wrapperspb.Int64Value, error) {
	return wrapperspb.Int64(int64(len(r.Value))), nil
}
