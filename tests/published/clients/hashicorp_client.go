// Uses HashiCorp's client package, and prints what it gets. clients_test.ts describes the agents and checks the output.
package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/serf/client"
)

func main() {
	address, token, oldKey, newKey := os.Args[1]+":7373", os.Args[2], os.Args[3], os.Args[4]
	_, err := client.ClientFromConfig(&client.Config{Addr: address, AuthKey: "wrong"})
	show("wrong token", fmt.Sprint(err))
	agent := must(client.ClientFromConfig(&client.Config{Addr: address, AuthKey: token}))
	membersAndTags(agent)
	eventsAndQueries(agent)
	keys(agent, oldKey, newKey)
}

func membersAndTags(agent *client.RPCClient) {
	show("members", statuses(must(agent.Members()))...)
	show("members with role=db", statuses(must(agent.MembersFiltered(map[string]string{"role": "db"}, "", "")))...)
	check(agent.UpdateTags(map[string]string{"zone": "1"}, []string{"old"}))
	var tags []string
	for name, value := range must(agent.MembersFiltered(nil, "", "a"))[0].Tags {
		tags = append(tags, name+"="+value)
	}
	show("tags", tags...)
	show("name", must(agent.Stats())["agent"]["name"])
}

func statuses(members []client.Member) (lines []string) {
	for _, member := range members {
		lines = append(lines, member.Name+" "+member.Status)
	}
	return lines
}

func eventsAndQueries(agent *client.RPCClient) {
	records := make(chan map[string]any, 16)
	stream := must(agent.Stream("user:deploy,query:ping", records))
	check(agent.UserEvent("deploy", []byte("v1"), false))
	event := <-records
	// The assertions fail if an agent encodes a field as another type.
	show("event", event["Name"].(string)+" "+string(event["Payload"].([]byte)))
	show("query", query(agent, client.QueryParam{Name: "load", FilterNodes: []string{"b"}, RequestAck: true})...)
	go func() {
		received := <-records
		show("received query", received["Name"].(string))
		check(agent.Respond(uint64(received["ID"].(int64)), []byte("pong")))
	}()
	show("own response", query(agent, client.QueryParam{Name: "ping", FilterNodes: []string{"a"}})...)
	check(agent.Stop(stream))
}

func query(agent *client.RPCClient, request client.QueryParam) (results []string) {
	acks, responses := make(chan string, 1024), make(chan client.NodeResponse, 1024)
	request.AckCh, request.RespCh, request.Timeout = acks, responses, 2*time.Second
	check(agent.Query(&request))
	for from := range acks {
		if from != "" {
			results = append(results, "ack "+from)
		}
	}
	for response := range responses {
		if response.From != "" {
			results = append(results, strings.TrimSpace("response "+response.From+" "+string(response.Payload)))
		}
	}
	return results
}

func keys(agent *client.RPCClient, oldKey, newKey string) {
	must(agent.InstallKey(newKey))
	must(agent.UseKey(newKey))
	must(agent.RemoveKey(oldKey))
	counts, _, _, err := agent.ListKeys()
	check(err)
	var lines []string
	for key, count := range counts {
		lines = append(lines, fmt.Sprint(key, " on ", count))
	}
	show("keys", lines...)
}

func show(what string, values ...string) {
	slices.Sort(values)
	fmt.Printf("%s: %s\n", what, strings.Join(values, ", "))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
