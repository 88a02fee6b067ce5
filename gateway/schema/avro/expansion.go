package avro

import (
	"errors"
	"fmt"

	"github.com/troupe/troupe/gateway/schema"
)

// Nulls and records take no bytes, so a few bytes can stand for any number of values. These limits bound them.
const (
	maxFreeValues    = 20_000
	maxValuesPerByte = 8
	// libraryDepth is how deep the library lets records nest.
	libraryDepth = 1000
)

var errExpands = errors.New("the value expands too much")

// CheckExpansion returns an error if a value of a schema that this package has parsed decodes to far more than its size. It leaves other
// faults to the library, which names their field.
func CheckExpansion(s schema.Schema, data []byte) error {
	c := counting{decoding: decoding{data: data, limit: maxFreeValues + maxValuesPerByte*len(data)}}
	if err := c.skip(s.(*parsed).root, 0); errors.Is(err, errExpands) {
		return err
	}
	return nil
}

// counting reads a value, and only counts its parts.
type counting struct {
	decoding
	values int
}

func (c *counting) skip(n *node, depth int) (err error) {
	c.values++
	if c.values > c.limit || depth > libraryDepth {
		return fmt.Errorf("%w: want at most %d fields and array items (%d, and %d for each byte) in %d levels",
			errExpands, c.limit, maxFreeValues, maxValuesPerByte, libraryDepth)
	}
	size := n.size
	switch n.kind {
	case "record":
		for i := 0; i < len(n.parts) && err == nil; i++ {
			err = c.skip(n.parts[i].node, depth+1)
		}
	case "union":
		i, err := c.index(len(n.parts), "type")
		if err != nil {
			return err
		}
		return c.skip(n.parts[i].node, depth)
	case "array", "map":
		return c.items(func() error {
			if n.kind == "map" {
				if err := c.skip(mapKey, depth); err != nil {
					return err
				}
			}
			return c.skip(n.item, depth+1)
		})
	case "string", "bytes":
		size, err = c.length()
	case "int", "long", "enum":
		_, err = c.long()
	case "boolean":
		size = 1
	case "float":
		size = 4
	case "double":
		size = 8
	}
	if err == nil {
		_, err = c.take(size)
	}
	return err
}

var mapKey = &node{kind: "string"}
