// A device plugin for tests, on the gRPC library that real ones use. It offers each entry of
// /dev/serial/by-id as example.com/serial, and gives it to containers as /dev/stick.
package main

import (
	"context"
	"log"
	"net"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"
)

const folder = "/var/lib/kubelet/device-plugins/"

// rawCodec passes encoded messages through as strings.
type rawCodec struct{}

func (rawCodec) Name() string                       { return "proto" }
func (rawCodec) Marshal(v any) ([]byte, error)      { return []byte(v.(string)), nil }
func (rawCodec) Unmarshal(data []byte, v any) error { *v.(*string) = string(data); return nil }

func field(number protowire.Number, value string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), value))
}

func firstField(message string) string {
	value, _ := protowire.ConsumeString([]byte(message[1:]))
	return value
}

func handle(_ any, stream grpc.ServerStream) error {
	var request string
	if err := stream.RecvMsg(&request); err != nil {
		return err
	}
	switch method, _ := grpc.MethodFromServerStream(stream); method {
	case "/v1beta1.DevicePlugin/Allocate":
		device := field(1, "/dev/stick") + field(2, firstField(firstField(request))) + field(3, "rw")
		return stream.SendMsg(field(1, field(3, device)))
	case "/v1beta1.DevicePlugin/ListAndWatch":
		for ; ; time.Sleep(time.Second) {
			list := ""
			paths, _ := filepath.Glob("/dev/serial/by-id/*")
			for _, path := range paths {
				list += field(1, field(1, path)+field(2, "Healthy"))
			}
			if err := stream.SendMsg(list); err != nil {
				return err
			}
		}
	}
	return stream.SendMsg("")
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	os.Remove(folder + "serial.sock")
	listener, err := net.Listen("unix", folder+"serial.sock")
	check(err)
	go grpc.NewServer(grpc.ForceServerCodec(rawCodec{}), grpc.UnknownServiceHandler(handle)).Serve(listener)
	kubelet, err := grpc.NewClient("unix://"+folder+"kubelet.sock", grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(err)
	request := field(1, "v1beta1") + field(2, "serial.sock") + field(3, "example.com/serial")
	check(kubelet.Invoke(context.Background(), "/v1beta1.Registration/Register", request, new(string), grpc.ForceCodec(rawCodec{})))
	select {}
}
