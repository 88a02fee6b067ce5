package trio

import (
	"flag"
	"strconv"
	"strings"
)

// Binary is the program that is measured. If it is empty, Build builds this checkout.
var Binary string

// nextPorts are the next ports that FreeAddresses uses. It counts on from the last one. With 0, the kernel chooses them.
var nextPorts = []int{0}

// These flags belong to every command that starts nodes.
func init() {
	flag.StringVar(&Binary, "troupe", "", "the binary to measure (default: build this checkout)")
	flag.Func("port", "the first of the nodes' ports, or a list of them with commas (default: any free ones)", func(list string) error {
		nextPorts = nil
		for text := range strings.SplitSeq(list, ",") {
			port, err := strconv.Atoi(text)
			if err != nil {
				return err
			}
			nextPorts = append(nextPorts, port)
		}
		return nil
	})
}

func takePort() int {
	port := nextPorts[0]
	if len(nextPorts) > 1 {
		nextPorts = nextPorts[1:]
	} else if port != 0 {
		nextPorts[0]++
	}
	return port
}
