package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/golang/protobuf/proto"
	"go.etcd.io/etcd/clientv3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// driveJSON only looks at the size of a response, because parsing it would cost the client more than the nodes.
func driveJSON(c *callers, l load) (float64, usage, error) {
	d, tokens := l.data, [members]string{}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: clientTLS, MaxIdleConnsPerHost: l.callers}}
	defer client.CloseIdleConnections()
	post := func(ctx context.Context, node int, path string, request any, to io.Writer) (int64, error) {
		body, _ := json.Marshal(request)
		call, _ := http.NewRequestWithContext(ctx, "POST", c.clientURL(node)+"/v3/"+path, bytes.NewReader(body))
		if tokens[node] != "" {
			call.Header.Set("Authorization", tokens[node])
		}
		response, err := client.Do(call)
		if err != nil {
			return 0, err
		}
		defer response.Body.Close()
		size, err := io.Copy(to, response.Body)
		return size, expect("HTTP status", response.StatusCode, http.StatusOK, err)
	}
	for node := 0; node < members && c.user != ""; node++ {
		var text bytes.Buffer
		var login struct{ Token string }
		user := map[string]string{"name": c.user, "password": password}
		if _, err := post(running, node, "auth/authenticate", user, &text); err != nil {
			return 0, usage{}, err
		}
		_ = json.Unmarshal(text.Bytes(), &login)
		tokens[node] = login.Token
	}
	value := []byte(d.value)
	return c.repeat(l, "json", func(ctx context.Context, _ int) error {
		path, keys, request := "kv/range", 1, map[string][]byte{"key": []byte(d.anyKey())}
		switch l.operation {
		case "put":
			path, keys, request = "kv/put", 0, map[string][]byte{"key": []byte(written + d.anyKey()), "value": value}
		case "range":
			from := rand.Intn(d.keys - rangeKeys)
			keys, request["key"], request["range_end"] = rangeKeys, []byte(d.key(from)), []byte(d.key(from+rangeKeys))
		case "list":
			end := clientv3.GetPrefixRangeEnd(d.prefix)
			keys, request["key"], request["range_end"] = d.keys, []byte(d.prefix), []byte(end)
		}
		size, err := post(ctx, rand.Intn(members), path, request, io.Discard)
		return atLeast(int(size), keys*d.bytes, err)
	})
}

func atLeast(size, expected int, err error) error {
	if err == nil && size < expected {
		return fmt.Errorf("expected a response of at least %d bytes, got %d", expected, size)
	}
	return err
}

// The messages of the original's service. A request for a client's state has the same first two fields.
type (
	originalRequest struct {
		Client string `protobuf:"bytes,1,opt,name=clientID,proto3"`
		Key    []byte `protobuf:"bytes,2,opt,name=key,proto3"`
		Value  []byte `protobuf:"bytes,3,opt,name=value,proto3"`
	}
	originalResponse struct {
		Value []byte `protobuf:"bytes,1,opt,name=value,proto3"`
		Code  int32  `protobuf:"varint,2,opt,name=successCode,proto3"`
	}
)

func (m *originalRequest) Reset()          { *m = originalRequest{} }
func (m *originalRequest) String() string  { return proto.CompactTextString(m) }
func (*originalRequest) ProtoMessage()     {}
func (m *originalResponse) Reset()         { *m = originalResponse{} }
func (m *originalResponse) String() string { return proto.CompactTextString(m) }
func (*originalResponse) ProtoMessage()    {}

// driveOriginal makes puts that return a value, as the original's always do.
func driveOriginal(c *callers, l load) (float64, usage, error) {
	var nodes [connections]*grpc.ClientConn
	for i := range nodes {
		security := grpc.WithInsecure()
		if clientTLS != nil {
			security = grpc.WithTransportCredentials(credentials.NewTLS(clientTLS))
		}
		node, err := grpc.Dial(fmt.Sprint("127.0.0.1:", c.originalPort(i%members)), security, grpc.WithBlock())
		if err != nil {
			return 0, usage{}, err
		}
		defer node.Close()
		nodes[i] = node
	}
	client, value := fmt.Sprint("bench-", rand.Int()), []byte(l.data.value)
	invoke := func(ctx context.Context, method, key string, value []byte, size int) error {
		var response originalResponse
		err := nodes[rand.Intn(connections)].Invoke(
			ctx, "/recoverKV.RecoverKV/"+method, &originalRequest{client, []byte(key), value}, &response)
		if err == nil && response.Code < 0 {
			return fmt.Errorf("%s has the code %d", method, response.Code)
		}
		return atLeast(len(response.Value), size, err)
	}
	if err := invoke(running, "initLBState", c.contacts(), nil, 0); err != nil {
		return 0, usage{}, err
	}
	return c.repeat(l, "original", func(ctx context.Context, _ int) error {
		if l.operation == "put" {
			return invoke(ctx, "setValue", written+l.data.anyKey(), value, len(value))
		}
		return invoke(ctx, "getValue", l.data.anyKey(), nil, len(value))
	})
}

// driveCommand runs recoverkv, or the etcdctl that is beside etcd.
func driveCommand(c *callers, l load) (float64, usage, error) {
	d, program, options := l.data, c.program, []string{"--contact", c.contacts(), "--profile", "none"}
	if c.kind == etcd {
		program = filepath.Join(filepath.Dir(program), "etcdctl")
		options = []string{"--endpoints", c.clientURL(c.leader)}
		if l.operation == "count" {
			options = append(options, "--write-out", "fields")
		}
	}
	if clientTLS != nil {
		options = append(options, "--cacert", tlsFile("authority.pem"), "--cert", tlsFile("bench.pem"),
			"--key", tlsFile("bench.key"), "--user", c.user)
	}
	return c.repeat(l, "command", func(context.Context, int) error {
		arguments := map[string]string{
			"get": "get " + d.anyKey(), "put": "put " + written + d.anyKey() + " " + d.value, "members": "member list",
			"list": "get --prefix " + d.prefix, "count": "get --count-only --prefix " + d.prefix,
		}[l.operation]
		if l.operation == "count" && c.kind == recoverKV {
			arguments = "scan --count-only " + d.prefix
		}
		process := command(program, append(strings.Fields(arguments), options...)...)
		if clientTLS != nil {
			process.Env = append(os.Environ(), "RECOVERKV_PASSWORD="+password, "ETCDCTL_PASSWORD="+password)
		}
		text, err := output(process)
		return atLeast(len(text), map[string]int{"get": d.bytes, "list": d.keys * d.bytes}[l.operation], err)
	})
}
