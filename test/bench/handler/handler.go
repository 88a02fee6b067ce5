// Command handler is the SDK program that `make compare` measures: a group member with plain options and an empty handler. It prints a
// line when it has handled COUNT records, and runs until it is killed.
//
//	handler URL TOPIC COUNT
//
// This file is also built against earlier releases, so it may use only the API of 0.4.0.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"

	"github.com/troupe/troupe/gateway/client"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: handler URL TOPIC COUNT")
	}
	left, err := strconv.Atoi(os.Args[3])
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	c, err := client.Connect(ctx, os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(c.Group("handler", []string{os.Args[2]}).Run(ctx, func(context.Context, client.Message) error {
		left--
		if left == 0 {
			fmt.Println("done")
		}
		return nil
	}))
}
