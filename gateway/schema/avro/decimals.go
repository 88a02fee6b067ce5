package avro

import (
	"fmt"
	"math/big"
)

// checkDecimals returns an error if a value that the library has decoded from JSON has a decimal with too many digits. The library
// finds that only when it encodes the value. In a union it then tries other readings, and one that succeeds is a record of nothing but
// its defaults. ofField has the attributes of the value's field, which may name the logical type.
func checkDecimals(n *node, ofField map[string]any, v any) error {
	switch v := v.(type) {
	case *big.Rat:
		return checkDigits(n, ofField, v)
	case []any:
		for i := 0; n.item != nil && i < len(v); i++ {
			if err := checkDecimals(n.item, nil, v[i]); err != nil {
				return err
			}
		}
	case map[string]any:
		return checkMembers(n, ofField, v)
	}
	return nil
}

func checkMembers(n *node, ofField, members map[string]any) error {
	if n.kind == "map" {
		for _, item := range members {
			if err := checkDecimals(n.item, nil, item); err != nil {
				return err
			}
		}
	}
	for _, p := range n.parts {
		if n.kind != "union" {
			if err := checkDecimals(p.node, p.attributes, members[p.name]); err != nil {
				return inField(p.name, err)
			}
		} else if v, named := members[p.node.name]; named {
			return checkDecimals(p.node, ofField, v)
		}
	}
	return nil
}

func checkDigits(n *node, ofField map[string]any, v *big.Rat) error {
	precision, scale, valid := decimalOf(n.attributes, n)
	if !valid {
		if precision, scale, valid = decimalOf(ofField, n); !valid {
			return nil
		}
	}
	power := func(exponent int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(exponent)), nil) }
	unscaled, rest := power(scale), new(big.Int)
	if unscaled.QuoRem(unscaled.Mul(unscaled, v.Num()), v.Denom(), rest); rest.Sign() != 0 {
		return fmt.Errorf("the decimal has more digits after the point than its scale, %d", scale)
	}
	if unscaled.BitLen() > 3*precision && unscaled.CmpAbs(power(precision)) >= 0 { // a digit takes more than 3 bits
		return fmt.Errorf("the decimal has more than %d digits before the point: its precision is %d, and its scale %d", precision-scale,
			precision, scale)
	}
	return nil
}
