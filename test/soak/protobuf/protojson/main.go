// The reference for ../protojson.test.ts: Google's Go library. The first line of stdin is a descriptor set in base64. Each further line is
// "TYPE json|protobuf BASE64". The program prints the message of each line as JSON, or "!" and the error.
package main

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func convert(types *dynamicpb.Types, name, form string, data []byte) (text []byte, err error) {
	// The library panics for some map entries with a key of another wire type.
	defer func() {
		if problem := recover(); problem != nil {
			err = fmt.Errorf("panic: %v", problem)
		}
	}()
	message := must(types.FindMessageByName(protoreflect.FullName(name))).New().Interface()
	if form == "json" {
		err = protojson.UnmarshalOptions{Resolver: types}.Unmarshal(data, message)
	} else {
		err = proto.UnmarshalOptions{Resolver: types}.Unmarshal(data, message)
	}
	if err != nil {
		return nil, err
	}
	return protojson.MarshalOptions{Resolver: types}.Marshal(message)
}

func main() {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<24)
	lines.Scan()
	var set descriptorpb.FileDescriptorSet
	must(0, proto.Unmarshal(must(base64.StdEncoding.DecodeString(lines.Text())), &set))
	types := dynamicpb.NewTypes(must(protodesc.NewFiles(&set)))
	out := bufio.NewWriter(os.Stdout)
	defer out.Flush()
	for lines.Scan() {
		parts := strings.Split(lines.Text(), " ")
		text, err := convert(types, parts[0], parts[1], must(base64.StdEncoding.DecodeString(parts[2])))
		if err != nil {
			fmt.Fprintf(out, "!%q\n", err)
			continue
		}
		var compact bytes.Buffer
		must(0, json.Compact(&compact, text))
		fmt.Fprintln(out, compact.String())
	}
}
