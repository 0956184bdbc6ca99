// go-old: the peer on the library of April 2023, with grains of protoc-gen-gograinv2, which reply in cluster.GrainResponse.
package main

import "protogate/peer"

func main() {
	peer.Main(peer.Revision{State: "old"})
}
