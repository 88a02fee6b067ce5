package schema

import "strings"

// Shape counts the parts of a JSON text, from which the memory for decoding it is estimated.
type Shape struct {
	Bytes, Objects, Arrays int
	// Values counts values of all types, Members those of them that are in objects, and Strings also the names of members.
	Values, Members, Strings int
	// Exponents is the sum of the numbers' exponents, without their signs.
	Exponents int
	Depth     int
	// Spaces counts the bytes of white space outside of strings.
	Spaces int
}

// ShapeOf measures a text without allocating. If the text is not JSON, the result covers the part before the error.
func ShapeOf[T ~string | ~[]byte](text T) Shape {
	s, depth := Shape{Bytes: len(text), Values: 1}, 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			s.Strings++
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case '{':
			s.Objects++
			depth++
		case '[':
			s.Arrays++
			depth++
		case '}', ']':
			depth--
		case ',':
			s.Values++
		case ' ', '\t', '\r', '\n':
			s.Spaces++
		case ':':
			s.Members++
		case 'e', 'E':
			exponent := 0
			for ; i+1 < len(text) && strings.IndexByte("+-0123456789", text[i+1]) >= 0; i++ {
				exponent = min(10*exponent+max(0, int(text[i+1])-'0'), 1<<30)
			}
			s.Exponents += exponent
		}
		s.Depth = max(s.Depth, depth)
	}
	s.Values += s.Objects + s.Arrays
	return s
}

// Decoded estimates the memory for decoding the text into maps and slices, and for encoding those again.
func (s Shape) Decoded() int {
	return 4<<10 + 8*s.Bytes + 400*s.Objects + 80*(s.Values+s.Members) + 2<<10*min(s.Depth, maxJSONDepth)
}

// maxJSONDepth is the depth at which encoding/json rejects a text.
const maxJSONDepth = 10_000
